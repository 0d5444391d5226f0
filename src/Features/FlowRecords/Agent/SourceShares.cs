using Fabric.Messages;

namespace Fabric.FlowRecords.Agent;

/// <summary>Divides a bounded table among the sources of its entries, so that a scanning pod can't displace the others. Not thread-safe.</summary>
/// <remarks>The table has twice the limit of one source, and a source may take as much as it leaves free. So there is always room for a quieter one.</remarks>
internal sealed class SourceShares(int maxPerSource)
{
    private readonly Dictionary<IpAddress, int> _taken = [];
    private int _total;

    /// <summary>The one source that stands for all addresses outside the cluster, which cost an attacker nothing.</summary>
    public static IpAddress External => IpAddress.V4(0);

    /// <param name="part">Below 1 for less important entries, which must leave a part of the source's share to the others.</param>
    public bool TryTake(IpAddress source, double part = 1)
    {
        var (taken, free) = (_taken.GetValueOrDefault(source), 2 * maxPerSource - _total);
        if (taken >= part * free)
            return false;
        (_taken[source], _total) = (taken + 1, _total + 1);
        return true;
    }

    public void Clear()
    {
        _taken.Clear();
        _total = 0;
    }
}
