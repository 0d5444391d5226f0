using System.Collections.Immutable;
using System.Globalization;
using System.Text.Json.Serialization;

namespace Fabric.Remoting;

/// <summary>The owner of a member slot, and its address. A slot is one of a limited number of leases for Akka cluster membership.</summary>
/// <param name="Instance">A random id for each start of the agent, so two processes on one node are different owners.</param>
/// <param name="Address">The address of the agent's current actor system; null if it has none yet.</param>
/// <param name="Uid">The UID of that actor system. It distinguishes systems at the same address.</param>
/// <param name="Epoch">The generation number of the cluster in which the agent is up; 0 if there is none.</param>
internal sealed record SlotRecord(string Node, string Instance, string? Address = null, int Uid = 0, long Epoch = 0)
{
    // The stored lease names call a slot a seat.
    private const string NamePrefix = RemotingJson.Prefix + "seat-";

    /// <summary>Whether the lease has a long duration and is rarely renewed, in which case it does not show that the agent is alive.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    [JsonPropertyName("isRenewedRarely")]
    public bool HasLongLease { get; init; }

    /// <summary>Why the agent does not join (<see cref="RejoinGate"/>), or null.</summary>
    public Partition? Partition { get; init; }

    public static string LeaseName(int slot) => string.Create(CultureInfo.InvariantCulture, $"{NamePrefix}{slot:000}");

    /// <returns>Null if the lease is not for a member slot.</returns>
    public static int? ParseSlotNumber(string leaseName) => leaseName.StartsWith(NamePrefix, StringComparison.Ordinal)
        && int.TryParse(leaseName.AsSpan(NamePrefix.Length), NumberStyles.None, CultureInfo.InvariantCulture, out var number) ? number : null;
}

/// <summary>A network partition that keeps an agent from rejoining the cluster.</summary>
/// <param name="Nodes">The nodes whose agents do not answer probes, sorted by name.</param>
internal sealed record Partition(ImmutableArray<string> Nodes, DateTimeOffset Since);
