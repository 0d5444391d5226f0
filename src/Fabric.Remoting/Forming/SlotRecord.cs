using System.Globalization;

namespace Fabric.Remoting;

/// <summary>Who has a seat, which is the right to be a member, and where it is reached.</summary>
/// <param name="Instance">Random, new with each start of the agent: two processes of one node are two holders.</param>
/// <param name="Address">Of the agent's present actor system; null: it has none yet.</param>
/// <param name="Uid">Of that system: another one at the same address has another.</param>
/// <param name="Epoch">Of the cluster that it is up in; 0: in none.</param>
internal sealed record SlotRecord(string Node, string Instance, string? Address = null, int Uid = 0, long Epoch = 0)
{
    private const string NamePrefix = RemotingJson.Prefix + "seat-";

    public static string LeaseName(int seat) => string.Create(CultureInfo.InvariantCulture, $"{NamePrefix}{seat:000}");

    /// <returns>Null: the lease is none of a seat.</returns>
    public static int? Number(string leaseName) => leaseName.StartsWith(NamePrefix, StringComparison.Ordinal)
        && int.TryParse(leaseName.AsSpan(NamePrefix.Length), NumberStyles.None, CultureInfo.InvariantCulture, out var number) ? number : null;
}
