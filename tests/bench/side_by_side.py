"""Small operations of one thread, alone and while another thread of the process puts or gets large values."""

import statistics

import sides

OPS = ("get", "put")
LARGE_BYTES = 16 << 20

Figures = dict[str, float]


def measure(side: sides.Areg, large_count: int, seconds: float, throttle: str) -> Figures:
    """The figures of one repetition, by their titles. `throttle` is the value of AREG_THROTTLE."""
    def run(*flags: str) -> Figures:
        command, variables = sides.calls_command(side.tools, side.build, "--seeds", side.seeds, *flags)
        result = sides.run_json(command, **variables, AREG_THROTTLE=throttle)
        return sides.figures_of(result) | {"seconds": result["seconds"]}

    figures = {}
    for small in OPS:
        alone = run("--op", small, "--run", f"{int(seconds * 1000)}ms")
        figures[f"p99 of small {small}s alone, ms"] = alone["p99_us"] / 1e3
        for large in OPS:
            both = run("--op", small, "--threads", "2", "--run", "1h", "--bulk", str(large_count),
                       "--bulk-value", str(LARGE_BYTES), "--bulk-calls", large)
            figures[f"p99 of small {small}s beside large {large}s, ms"] = both["p99_us"] / 1e3
            figures[f"large {large}s beside small {small}s, MB/s"] = large_count * LARGE_BYTES / both["seconds"] / 1e6
    return figures


def print_table(runs: dict[str, list[Figures]]) -> None:
    """runs: side -> its repetitions."""
    print("\none thread with values of 256 B beside one with values of 16 MiB, on loopback")
    print(f"{'':<42}|" + "".join(f"{side:>16}" for side in runs))
    for title in runs["areg"][0]:
        medians = [statistics.median(run[title] for run in repetitions) for repetitions in runs.values()]
        print(f"{title:<42}|" + "".join(f"{median:>16.2f}" for median in medians), flush=True)
