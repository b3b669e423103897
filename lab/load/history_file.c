#include "lab/load/history_file.h"

#include "core/text/saved.h"

#include <string.h>

void history_file_open(struct history_file *file, const char *path)
{
    *file = (struct history_file){0};
    file->stream = strcmp(path, "-") == 0 ? stdin : fopen(path, "re");
    if (!file->stream)
        snprintf(file->why, sizeof file->why, "%m");
}

bool history_file_next(struct history_file *file)
{
    char buffer[HISTORY_LINE_BYTES_MAX + 1];
    while (!file->why[0] && fgets(buffer, sizeof buffer, file->stream)) {
        file->line_number++;
        const char *line = buffer + saved_mark_bytes(buffer, strlen(buffer));
        const bool has_newline = strchr(line, '\n');
        /* A line that begins with a NUL only looks empty. */
        if (!line[strspn(line, " \t\r\n")] && (has_newline || (buffer[0] && feof(file->stream))))
            continue;
        if (history_parse(line, strlen(line), &file->op, file->key, &file->key_bytes, file->why) == AREG_OK)
            return history_parse_readings(line, &file->op, &file->readings, file->why) == AREG_OK;
        const char *problem = NULL;
        if (saved_has_utf16_mark(line, strlen(line)))
            problem = "the file is in UTF-16: save it as UTF-8";
        else if (strstr(line, "}\r{"))
            problem = "the lines end with CR alone: save the file with LF or CRLF";
        file->is_cut_off = !problem && !has_newline && feof(file->stream);
        if (file->is_cut_off)
            problem = "the line is cut off; the program that wrote it may have been killed";
        if (problem)
            snprintf(file->why, sizeof file->why, "%s", problem);
    }
    if (!file->why[0] && ferror(file->stream))
        snprintf(file->why, sizeof file->why, "%m");
    return false;
}

enum areg_error history_file_refuse(struct history_file *file, enum areg_error error)
{
    if (error == AREG_EBUSY)
        snprintf(file->why, sizeof file->why,
                 "the history has more than %d clocks, or 2^32 operations; give fewer files", CLOCKS_COUNT_MAX);
    else if (error)
        snprintf(file->why, sizeof file->why, "%s", error_sentence(error));
    return error;
}

enum areg_error history_file_add(struct history_file *file, struct atomicity *atomicity)
{
    const enum areg_error error = atomicity_add(atomicity, &file->op, slice_borrow(file->key, file->key_bytes));
    return history_file_refuse(file,
                               error ? error : atomicity_add_readings(atomicity, file->op.clock_id, &file->readings));
}

void history_file_close(struct history_file *file)
{
    if (file->stream && file->stream != stdin)
        fclose(file->stream);
}
