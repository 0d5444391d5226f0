using Fabric.Entities;
using Fabric.Messages;
using Fabric.Policy;

namespace Fabric.DomainNames;

/// <summary>Finds DNS answers by the pod's name and address, which flow records still know after the pod is gone.</summary>
public sealed class DnsIndex(DnsState state, NodeState node)
{
    private readonly ILookup<string, AttachmentId> _pods = state.Pods.ToLookup(pod => pod.Value.Pod, pod => pod.Key, StringComparer.Ordinal);

    public DnsState State => state;

    /// <summary>A pod's answers with an address: valid ones first, then expired ones, and of each the newest first.</summary>
    public IEnumerable<DnsAnswer> Find(TrafficEnd pod, IpAddress address) =>
        AttachmentsOf(pod).SelectMany(attachment => state.Find(attachment, address)).OrderBy(answer => answer.Status).ThenByDescending(answer => answer.At);

    /// <summary>The pod's attachments. A recreated StatefulSet pod has the same name, but must not get the previous pod's answers.</summary>
    private IEnumerable<AttachmentId> AttachmentsOf(TrafficEnd pod)
    {
        var withName = _pods[$"{pod}"];
        var withAddress = withName.Where(HasAddress).ToArray();
        if (withAddress.Length > 0)
            return withAddress;
        var gone = withName.Where(attachment => node.Ports.GetValueOrDefault(attachment) is not { IsDesired: true }).ToArray();
        // A running pod that has got no answer yet is not among the pods with answers.
        return gone.Length > 0 && node.Ports.Any(port => port.Value.IsDesired && HasAddress(port.Key)) ? [] : gone;

        bool HasAddress(AttachmentId attachment) => node.Ports.GetValueOrDefault(attachment)?.Addresses.Any(a => a.Address == pod.Address) == true;
    }
}
