#include "server/tasks/task.h"

#include "server/replica/note.h"

#include <stdlib.h>

struct queued_effect {
    struct queued_effect *next;
    struct slice room;    /* counted; holds the slices of a note */
    struct slice payload; /* counted */
    struct task_effect effect;
};

bool task_emit(struct task *task, const struct task_effect *effect)
{
    struct queued_effect *queued = malloc(sizeof *queued);
    if (!queued)
        return false;
    *queued = (struct queued_effect){.effect = *effect};
    if (effect->kind == TASK_EFFECT_NOTE && note_copy(&queued->effect.note, &queued->room, &effect->note) != AREG_OK) {
        free(queued);
        return false;
    }
    if (effect->kind == TASK_EFFECT_NOTE || effect->kind == TASK_EFFECT_REPLY)
        queued->payload =
            slice_ref(effect->kind == TASK_EFFECT_NOTE ? effect->note.payload : effect->answer.reply.payload);
    *(task->first_effect ? &task->last_effect->next : &task->first_effect) = queued;
    task->last_effect = queued;
    return true;
}

bool task_note(struct task *task, const struct request *note)
{
    return task_emit(task, &(struct task_effect){.kind = TASK_EFFECT_NOTE, .note = *note});
}

const struct task_effect *task_next_effect(const struct task *task)
{
    return task->first_effect ? &task->first_effect->effect : NULL;
}

void task_drop_effect(struct task *task)
{
    struct queued_effect *queued = task->first_effect;
    task->first_effect = queued->next;
    slice_unref(&queued->room);
    slice_unref(&queued->payload);
    free(queued);
}
