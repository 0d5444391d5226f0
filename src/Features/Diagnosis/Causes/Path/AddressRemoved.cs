using static Fabric.Diagnosis.DiagnosisText;

namespace Fabric.Diagnosis.Causes;

/// <summary>A node on the way has lost its address.</summary>
internal sealed class AddressRemoved() : Hypothesis(Symptom.Lost | Symptom.Unsent)
{
    protected override Verdict? Test(Case c)
    {
        var found = c.FindChange(IsFault, (removed, added) => added.Kind == HostChangeKind.AddressAdded && added.Address == removed.Address);
        return found is not var (at, removal) ? null
            : c.Explain((at.Node, removal.Address), $"{at.Node} has lost its address {removal.Address}", at.Describe(removal)) with
            {
                Remedy = new Remedy($"Check the node's DHCP lease and network manager. On {at.Node}:", $"ip address show {ShellQuote(removal.Device!)}"),
            };

        // The loss of a further address, such as a virtual IP, does not keep the node from sending.
        bool IsFault(HostHop hop, HostChange change) =>
            change is { Kind: HostChangeKind.AddressRemoved, Address: { } address } && change.Concerns(hop.Destination)
            && (c.Facts.NodeWith(address) == hop.Node || hop.Route is { } route && route.Device != change.Device);
    }
}
