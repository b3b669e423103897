"""Completion for bash and zsh: commands, flags, the fixed words of a usage line, and files where files are taken."""
import re
import shlex

import helps

FILES = {"FILE", "PATH", "HISTORY", "BEFORE", "AFTER", "RUN"}

BASH = """\
# Completion of @NAME@ for bash, made from its help texts.

# Sets the caller's commands, flags, words and takes_files for the command $1.
@FUNCTION@_command() {
    case $1 in
@COMMANDS@
    esac
}

# Sets the caller's value for the flag $2 of the command $1: FILE, DIR, ANY or a list of words. A switch has none.
@FUNCTION@_value() {
    case "$1 $2" in
@VALUES@
    *) value= ;;
    esac
}

@FUNCTION@() {
    local command=@NAME@ commands flags words takes_files value= has_flags=1 word i current=$2
    @FUNCTION@_command "$command"
    # bash has split the words at = and : too.
    for ((i = 1; i < COMP_CWORD; i++)); do
        word=${COMP_WORDS[i]}
        if [[ $value ]]; then
            [[ $word == = ]] || value=
        elif [[ $word == -- ]]; then
            has_flags=
        elif [[ $has_flags && $word == -* ]]; then
            @FUNCTION@_value "$command" "$word"
        elif [[ $word && " $commands " == *" $word "* ]]; then
            command+=" $word"
            @FUNCTION@_command "$command"
        fi
    done
    COMPREPLY=()
    if [[ $value == DIR ]]; then
        compopt -o dirnames
    elif [[ $value == FILE ]]; then
        compopt -o default
    elif [[ $value ]]; then
        [[ $value == ANY ]] || mapfile -t COMPREPLY < <(compgen -W "$value" -- "$current")
    elif [[ $has_flags && $current == -* || -z $commands$words$takes_files$current ]]; then
        mapfile -t COMPREPLY < <(compgen -W "$flags" -- "$current")
    elif [[ $takes_files == @ && $current == @* ]]; then
        compopt -o filenames
        mapfile -t COMPREPLY < <(compgen -f -- "${current#@}")
        [[ ${#COMPREPLY[@]} != 1 || ! -d $COMPREPLY ]] || { COMPREPLY+=/ && compopt -o nospace; }
        COMPREPLY=("${COMPREPLY[@]/#/@}")
    else
        mapfile -t COMPREPLY < <(compgen -W "$commands $words" -- "$current")
        [[ $takes_files != FILE ]] || compopt -o default
    fi
}

complete -F @FUNCTION@ @NAME@
"""


def function(words: tuple[str, ...]) -> str:
    return "_" + "_".join(words).replace("-", "_")


def value_kind(flag: helps.Flag) -> str:
    """FILE, DIR, ANY, or the choices with spaces between them."""
    if re.fullmatch(r"[a-z]+(\|[a-z]+)+", flag.value):
        return flag.value.replace("|", " ")
    # The meaning may be just a list, or end with one: "format of the log: text or json (default: text)".
    if found := re.search(r"(?:^|: )((?:[a-z]+, )*[a-z]+ or [a-z]+)(?: \(default: .*\))?$", flag.meaning):
        return " ".join(re.split(", | or ", found[1]))
    return "FILE" if flag.value in FILES else "DIR" if flag.value == "DIR" else "ANY"


def usage_words(command: helps.Command) -> list[str]:
    """The words of the usage after the command's name, without flags and their values."""
    usage = command.part("usage").replace(" ".join(command.words), "")
    for flag in command.flags:
        for name in flag.names if flag.value else []:
            usage = re.sub(rf"(?<![\w-]){name} [\w-]+", "", usage)
    return [word for word in re.findall(r"(?<![\w-])@?\w[\w-]*", usage) if word != "flags"]


def fixed_words(program: helps.Command, command: helps.Command) -> list[str]:
    """Those of the usage, and those that a help defines for a placeholder there: "All CHANGE words ...:"."""
    usage = usage_words(command)
    words = [word for word in usage if word.islower()]
    for other in program.walk():
        for paragraph in other.paragraphs:
            if any(paragraph.startswith(f"All {word} words") for word in usage):
                words += [word for term, _ in helps.terms(paragraph) for word in term.split() if word.islower()]
    return list(dict.fromkeys(words))


def takes_files(command: helps.Command) -> str:
    """FILE, @ for files after an @, or nothing."""
    usage = usage_words(command)
    return "FILE" if FILES.intersection(usage) else "@" if "@FILE" in usage else ""


def bash(program: helps.Command) -> str:
    commands, values = [], []
    for command in program.walk():
        name = " ".join(command.words)
        lists = {"commands": [child.words[-1] for child in command.commands],
                 "flags": [flag.names[-1] for flag in command.flags] or ["--help", "--version"],
                 "words": fixed_words(program, command), "takes_files": [takes_files(command)]}
        settings = " ".join(f"{variable}={shlex.quote(' '.join(words))}" for variable, words in lists.items())
        commands.append(f"    {shlex.quote(name)}) {settings} ;;")
        for flag in command.flags:
            if flag.value:
                patterns = " | ".join(shlex.quote(f"{name} {flag_name}") for flag_name in flag.names)
                values.append(f"    {patterns}) value={shlex.quote(value_kind(flag))} ;;")
    parts = {"NAME": program.words[0], "FUNCTION": function(program.words), "COMMANDS": "\n".join(commands),
             "VALUES": "\n".join(values)}
    return re.sub("@([A-Z]+)@", lambda found: parts[found[1]], BASH)


def zsh_flag(flag: helps.Flag, name: str) -> str:
    meaning = re.sub(r"[][:\\]", r"\\\g<0>", flag.meaning)
    if not flag.value:
        return f"{name}[{meaning}]"
    kind = value_kind(flag)
    action = {"FILE": "_files", "DIR": "_files -/", "ANY": " "}.get(kind, f"({kind})")
    # With *, because some flags may be repeated.
    return f"*{name}{'=' if name.startswith('--') else ''}[{meaning}]:{flag.value.replace(':', ' ')}:{action}"


def zsh_function(program: helps.Command, command: helps.Command) -> list[str]:
    if command.commands:
        rows = " ".join(shlex.quote(f"{child.words[-1]}:{child.summary}") for child in command.commands)
        return [f"local -a commands=({rows})",
                "if ((CURRENT == 2)); then",
                "    _describe command commands || compadd -- --help --version",
                "else",
                "    shift words && ((CURRENT--))",
                f"    _call_function - {function(command.words)}_${{words[1]//-/_}}",
                "fi"]
    specs = [zsh_flag(flag, name) for flag in command.flags for name in flag.names]
    files = {"FILE": "_files", "@": "compset -P @ && _files", "": ""}[takes_files(command)]
    words = " ".join(fixed_words(program, command))
    if actions := " || ".join(filter(None, [words and f"compadd -- {words}", files])):
        specs.append(f"*:word:{{{actions}}}")
    elif usage_words(command) not in ([], ["FLAG"]):
        specs.append("*:word:()")
    return ["local -a specs=(", *(f"    {shlex.quote(spec)}" for spec in specs), ")", "_arguments -S : $specs"]


def zsh(program: helps.Command) -> str:
    lines = [f"#compdef {program.words[0]}", f"# Completion of {program.words[0]} for zsh, made from its help texts."]
    for command in program.walk():
        lines += ["", f"{function(command.words)}() {{", *(f"    {line}" for line in zsh_function(program, command)),
                  "}"]
    return "\n".join([*lines, "", f'{function(program.words)} "$@"', ""])
