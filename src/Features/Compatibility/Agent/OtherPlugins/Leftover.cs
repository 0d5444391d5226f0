namespace Fabric.Compatibility.Agent;

/// <summary>One of another plugin's changes to a host.</summary>
/// <param name="Kind">A noun whose plural adds an s, such as "device".</param>
/// <param name="Remove">Reverts the change. It does nothing if that has happened meanwhile.</param>
internal sealed record Leftover(string Kind, string Name, Action Remove)
{
    private const int MaxNames = 3;

    /// <summary>Lists leftovers by kind, such as "2 devices (cni0, flannel.1)".</summary>
    public static string Summarize(IEnumerable<Leftover> leftovers) => string.Join(", ",
        from leftover in leftovers
        group leftover.Name by leftover.Kind into kind
        let count = kind.Count()
        select $"{count} {kind.Key}{(count == 1 ? "" : "s")} ({string.Join(", ", kind.Take(MaxNames))}{(count > MaxNames ? ", …" : "")})");
}

/// <summary>Where this process sees the host's directories. Those that don't exist are ignored.</summary>
/// <param name="CniConf">The container runtime's CNI configurations.</param>
/// <param name="Bpf">The BPF file system.</param>
/// <param name="Run">The host's <c>/run</c>.</param>
internal sealed record HostDirectories(string? CniConf, string? Bpf, string Run);
