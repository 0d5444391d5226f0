using System.Collections.Immutable;
using Fabric.Kubernetes.Pods;
using Fabric.Messages;

namespace Fabric.Egress.Agent;

/// <summary>An EgressAddress as it would apply to pods, for evaluating a change in advance.</summary>
/// <param name="Addresses">Those that it requests or has got. If empty, it will get one of each IP family from a pool.</param>
public sealed record EgressPreview(string Name, PodScope Pods, ImmutableArray<IpAddress> Addresses)
{
    /// <exception cref="FormatException">The spec is invalid.</exception>
    public static EgressPreview Of(EgressAddressObject egress)
    {
        var claim = EgressAddressReader.Read(egress, []);
        return claim.Fault is { } fault ? throw new FormatException(fault) : new EgressPreview(
            egress.Metadata.Name!, SelectorText.ReadScope(claim.Pods!), claim.RequestedAddresses.IsEmpty ? claim.StatusAddresses : claim.RequestedAddresses);
    }

    /// <summary>The valid objects, in the order in which they win a pod: the oldest first. One that is not created yet is the newest.</summary>
    public static ImmutableArray<EgressPreview> ByPrecedence(IEnumerable<EgressAddressObject> objects) =>
    [
        .. objects.Where(egress => EgressAddressReader.Read(egress, []).Fault is null)
            .OrderBy(egress => egress.Metadata.CreationTimestamp ?? DateTimeOffset.MaxValue).Select(Of),
    ];
}
