using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.Policy;

/// <summary>A node's ports by their pods' names. After a forced deletion, two Pods with one name may both have a sandbox.</summary>
public sealed class PodSandboxes(NodeState state)
{
    private ILookup<(string Namespace, string Name), PortState> ByName => field ??=
        state.Ports.Values.Where(port => port.Request?.Pod is not null).ToLookup(port => (port.Request!.Pod!.Namespace, port.Request.Pod.Name));

    /// <summary>The Pods whose sandboxes are closed, because they were deleted.</summary>
    public IEnumerable<PodRef> Deleted => ByName.SelectMany(ports => ports).Select(port => port.Request!.Pod!).Where(IsDeleted).Distinct();

    /// <summary>A port of the newest Pod with this name; null if none has one.</summary>
    public PortState? Newest(string ns, string name) => ByName[(ns, name)].MaxBy(port => (!IsDeleted(port.Request!.Pod!), state.PodCreationOf(port)));

    /// <summary>The Pod of this name that has the address. If none has it any more, its uid is empty.</summary>
    public PodRef At(string ns, string name, NetworkName? network, IpAddress address) => ByName[(ns, name)]
        .Where(port => port.Request!.Virtual?.Network == network && port.Addresses.Any(own => own.Address == address))
        .MaxBy(port => port.IsDesired)?.Request!.Pod ?? new PodRef(ns, name, "");

    private bool IsDeleted(PodRef pod) => state.Policies.DeletedPods?.Contains(pod.Uid) == true;
}
