#include "net/crypto/bindings.h"

#include <dlfcn.h>
#include <elf.h>
#include <link.h>
#include <stdint.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#if defined(__x86_64__)
enum { BIND_CALL = R_X86_64_JUMP_SLOT, BIND_ADDRESS = R_X86_64_GLOB_DAT, BIND_WORD = R_X86_64_64 };
#elif defined(__aarch64__)
enum { BIND_CALL = R_AARCH64_JUMP_SLOT, BIND_ADDRESS = R_AARCH64_GLOB_DAT, BIND_WORD = R_AARCH64_ABS64 };
#else
#error "define the relocation types for this processor"
#endif

enum { OWN_COUNT_MAX = 16 };

/** A library and the libraries that it needs, except those of the C and C++ runtime. */
struct own {
    unsigned count;
    struct link_map *maps[OWN_COUNT_MAX];
};

static const void *table_of(const struct link_map *map, ElfW(Sxword) tag)
{
    for (const ElfW(Dyn) *entry = map->l_ld; entry->d_tag != DT_NULL; entry++)
        if (entry->d_tag == tag)
            return (const void *)entry->d_un.d_ptr; /* already relocated by the loader */
    return NULL;
}

static size_t number_of(const struct link_map *map, ElfW(Sxword) tag)
{
    return (size_t)table_of(map, tag);
}

static bool is_runtime(const char *name)
{
    static const char *const names[] = {"libc.so",  "libm.so",    "libpthread.so", "libdl.so",
                                        "librt.so", "ld-linux",   "libgcc_s.so",   "libstdc++.so",
                                        "libc++",   "libasan.so", "libtsan.so",    "libubsan.so"};
    for (unsigned i = 0; i < sizeof names / sizeof names[0]; i++)
        if (strncmp(name, names[i], strlen(names[i])) == 0)
            return true;
    return false;
}

static bool has(const struct own *own, const struct link_map *map)
{
    for (unsigned i = 0; i < own->count; i++)
        if (own->maps[i] == map)
            return true;
    return false;
}

/** Collect libareg's dependencies. They stay loaded as long as libareg does. */
static void find_own(struct own *own)
{
    for (unsigned i = 0; i < own->count; i++) {
        const char *names = table_of(own->maps[i], DT_STRTAB);
        for (const ElfW(Dyn) *entry = own->maps[i]->l_ld; entry->d_tag != DT_NULL; entry++) {
            const char *name = names + entry->d_un.d_val;
            if (entry->d_tag != DT_NEEDED || is_runtime(name) || own->count == OWN_COUNT_MAX)
                continue;
            struct link_map *map = NULL;
            void *library = dlopen(name, RTLD_LAZY | RTLD_NOLOAD);
            if (!library)
                continue;
            if (dlinfo(library, RTLD_DI_LINKMAP, &map) == 0 && !has(own, map))
                own->maps[own->count++] = map;
            dlclose(library);
        }
    }
}

/** The function of this name that the library would call if the program did not export one; 0: none, or the C
 * runtime's. */
static uintptr_t find_function(const struct own *own, void *library, const char *name)
{
    Dl_info info;
    void *map;
    void *found;
    void *at = dlsym(library, name);
    if (!at || !dladdr1(at, &info, &map, RTLD_DL_LINKMAP) || !has(own, map) ||
        !dladdr1(at, &info, &found, RTLD_DL_SYMENT) || !found)
        return 0;
    const ElfW(Sym) *symbol = found;
    return ELF64_ST_TYPE(symbol->st_info) == STT_FUNC ? (uintptr_t)at : 0;
}

struct word_place {
    uintptr_t library; /* where it was loaded */
    uintptr_t at;
    uintptr_t page_bytes;
    bool is_read_only;
};

bool bindings_is_read_only(struct bindings_relro relro, uintptr_t at, uintptr_t page_bytes)
{
    return at / page_bytes >= relro.at / page_bytes && at / page_bytes < (relro.at + relro.bytes) / page_bytes;
}

static int find_place(struct dl_phdr_info *library, size_t info_bytes, void *arg)
{
    (void)info_bytes;
    struct word_place *place = arg;
    for (unsigned i = 0; library->dlpi_addr == place->library && i < library->dlpi_phnum; i++) {
        const ElfW(Phdr) *part = &library->dlpi_phdr[i];
        const struct bindings_relro relro = {.at = place->library + part->p_vaddr, .bytes = part->p_memsz};
        if (part->p_type == PT_GNU_RELRO && bindings_is_read_only(relro, place->at, place->page_bytes))
            place->is_read_only = true;
    }
    return place->is_read_only;
}

static bool is_read_only(const struct link_map *map, const uintptr_t *at)
{
    struct word_place place = {
        .library = map->l_addr, .at = (uintptr_t)at, .page_bytes = (uintptr_t)sysconf(_SC_PAGESIZE)};
    dl_iterate_phdr(find_place, &place);
    return place.is_read_only;
}

static void set_word(const struct link_map *map, uintptr_t *at, uintptr_t word)
{
    const uintptr_t page_bytes = (uintptr_t)sysconf(_SC_PAGESIZE);
    void *page = (void *)((uintptr_t)at / page_bytes * page_bytes);
    const bool is_protected = is_read_only(map, at);
    if (is_protected && mprotect(page, page_bytes, PROT_READ | PROT_WRITE) != 0)
        return;
    *at = word;
    if (is_protected)
        mprotect(page, page_bytes, PROT_READ);
}

static void bind_some(const struct own *own, const struct link_map *map, void *library, const ElfW(Rela) * first,
                      size_t bytes)
{
    const ElfW(Sym) *symbols = table_of(map, DT_SYMTAB);
    const char *names = table_of(map, DT_STRTAB);
    for (const ElfW(Rela) *entry = first; entry < first + bytes / sizeof *first; entry++) {
        const unsigned type = ELF64_R_TYPE(entry->r_info);
        const ElfW(Sym) *symbol = &symbols[ELF64_R_SYM(entry->r_info)];
        if ((type != BIND_CALL && type != BIND_ADDRESS && type != BIND_WORD) || symbol == symbols)
            continue;
        const bool is_defined_here = symbol->st_shndx != SHN_UNDEF && ELF64_ST_TYPE(symbol->st_info) == STT_FUNC;
        const char *name = names + symbol->st_name;
        const uintptr_t function = is_defined_here ? map->l_addr + symbol->st_value : find_function(own, library, name);
        const uintptr_t addend = type == BIND_WORD ? (uintptr_t)entry->r_addend : 0;
        uintptr_t *at = (uintptr_t *)(map->l_addr + entry->r_offset);
        if (!function || *at == function + addend)
            continue;
        /* A writable word is a variable, like libcrypto's allocator. It is ours only while it has the loader's value.
         */
        if (type != BIND_WORD || is_read_only(map, at) || *at == (uintptr_t)dlsym(RTLD_DEFAULT, name) + addend)
            set_word(map, at, function + addend);
    }
}

/** Whether the program is linked with this library. Then it replaces the library's functions on purpose. */
static bool is_the_programs(const struct link_map *map)
{
    const char *names = table_of(map, DT_STRTAB);
    const char *soname = names + number_of(map, DT_SONAME);
    const struct link_map *program = _r_debug.r_map;
    const char *program_names = table_of(program, DT_STRTAB);
    if (strncmp(soname, "libareg.", strlen("libareg.")) == 0 || strncmp(soname, "libisal.", strlen("libisal.")) == 0)
        return false;
    for (const ElfW(Dyn) *entry = program->l_ld; entry->d_tag != DT_NULL; entry++)
        if (entry->d_tag == DT_NEEDED && strcmp(program_names + entry->d_un.d_val, soname) == 0)
            return true;
    return false;
}

void bindings_isolate(uintptr_t function)
{
    Dl_info info;
    struct own own = {0};
    if (!dladdr1((void *)function, &info, (void **)&own.maps[0], RTLD_DL_LINKMAP))
        return;
    own.count = 1;
    find_own(&own);
    for (unsigned i = 0; i < own.count; i++) {
        const struct link_map *map = own.maps[i];
        void *library = is_the_programs(map) ? NULL : dlopen(map->l_name, RTLD_LAZY | RTLD_NOLOAD);
        if (!library)
            continue;
        bind_some(&own, map, library, table_of(map, DT_JMPREL), number_of(map, DT_PLTRELSZ));
        bind_some(&own, map, library, table_of(map, DT_RELA), number_of(map, DT_RELASZ));
        dlclose(library);
    }
}
