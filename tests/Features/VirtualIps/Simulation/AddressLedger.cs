using Fabric.Actors;
using Fabric.Messages;
using Fabric.VirtualIps;

namespace Fabric.Simulation;

/// <summary>Who has which of the cluster's own addresses, kept by the test alone and checked with every commit that took effect.</summary>
internal sealed class AddressLedger(SimulationRun run)
{
    private readonly SortedDictionary<IpAddress, string> _holders = [];

    public void Record(Append append)
    {
        foreach (var e in append.Events.Select(e => e.Event))
        {
            switch (e)
            {
                case ClusterAddressEvent.VirtualIpAllocated given:
                    run.Check(!_holders.ContainsKey(given.Address), $"{given.Address} is nobody's when {given.Owner} gets it");
                    run.Check(!_holders.ContainsValue(given.Owner.Uid), $"{given.Owner} has no address yet when it gets {given.Address}");
                    _holders[given.Address] = given.Owner.Uid;
                    break;
                case ClusterAddressEvent.VirtualIpReleased returned:
                    run.Check(_holders.Remove(returned.Address, out var holder) && holder == returned.Owner.Uid,
                        $"{returned.Address} is {returned.Owner}'s to return");
                    break;
            }
        }
    }
}
