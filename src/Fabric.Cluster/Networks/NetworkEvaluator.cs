using System.Collections.Immutable;
using Fabric.Messages;

namespace Fabric.Cluster;

/// <summary>Computes the next command and the status for a Network object from the existing networks.</summary>
/// <remarks>
/// <para>
/// An object owns the network that has its name and the VNI in its status. While the status has no VNI, it owns a network that matches its spec exactly,
/// which also lets it adopt an existing network. Any other network of that name is not deleted with the object.
/// </para>
/// <para>The leader evaluates every object again in each reconciliation; ownership is stored nowhere else.</para>
/// </remarks>
/// <param name="observed">The object, with Fabric's finalizer.</param>
/// <param name="createdVni">The VNI of the network that this leader created for the object, whose status may not show it yet.</param>
internal sealed class NetworkEvaluator(NetworkObservation observed, VirtualNetworks.State state, Vni? createdVni)
{
    /// <summary>The condition reason for a network that exists, but could not be routed as requested.</summary>
    internal const string NotRouted = "NotRouted";

    private readonly VirtualNetworks.Network? _network = state.Networks.GetValueOrDefault(observed.Name);

    private bool IsOwned => _network is { } existing && (existing.Vni == createdVni || observed.Owns(existing));

    /// <summary>The next command for this object; null if there is nothing to do.</summary>
    public VirtualNetworks.Command? NextCommand(Vni defaultVni, ImmutableArray<string> reserved) => (observed.IsDeleted, _network) switch
    {
        (true, not null) when IsOwned => new VirtualNetworks.Command.Delete(observed.Name),
        (false, null) when observed.Desired.Fault is null =>
            new VirtualNetworks.Command.Create(observed.Name, observed.Desired.Vni, observed.Desired.Subnets, defaultVni, reserved, observed.Desired.Routing),
        _ => null,
    };

    /// <param name="rejection">Why the command was rejected, if it was.</param>
    public NetworkResult Result(Rejection? rejection)
    {
        if (observed.IsDeleted)
        {
            if (IsOwned)
                return WithStatus(ReasonOf(rejection, "Deleting"), rejection?.Message ?? $"network {observed.Name} is being deleted");
            if (state.Deleted.Any(d => d.Network == observed.Name))
                return WithStatus("Deleting", $"network {observed.Name} is deleted, and its nodes' tunnels are being removed");
            return new NetworkResult(NeedsFinalizer: false, null);
        }
        if (_network is not { } existing)
        {
            return observed.Desired.Fault is { } fault
                ? WithStatus("Invalid", fault)
                : WithStatus(ReasonOf(rejection, "Pending"), rejection?.Message ?? $"network {observed.Name} is being created");
        }
        if (observed.Desired.Matches(existing) && observed.Desired.Routing != NetworkRouting.Isolated && !existing.IsRouted)
            return WithStatus(NotRouted, NotRoutedMessage(existing), isReady: true);
        if (observed.Desired.Matches(existing))
            return WithStatus("Created", $"network {observed.Name} has VNI {existing.Vni} and {Cidrs(existing)}{AccessNote(existing)}", isReady: true);
        var settings = existing.Describe();
        return IsOwned
            ? WithStatus("SpecImmutable", $"network {observed.Name} stays as it was created, with {settings}, since a network is immutable: "
                + "restore the spec, or recreate this object once no pod uses the network")
            : WithStatus("Conflict", $"network {observed.Name} already exists, with {settings}: specify the same settings to adopt it, "
                + $"choose another name, or delete it with 'kubectl fabric network delete {observed.Name}'");
    }

    private string AccessNote(VirtualNetworks.Network existing)
    {
        var access = observed.Access;
        if (!existing.IsRestricted && access is { Selector: null, Fault: null })
            return $"; once the upgrade is finalized, it admits only the namespaces that have used it, unless you {access.Remedy}";
        return access.NamespacesOf(existing) is null ? $", but admits no pod: {access.Remedy}" : "";
    }

    private string NotRoutedMessage(VirtualNetworks.Network existing) => state.FindRoutedOverlap(existing.Name, existing.Subnets) is { } other
        ? $"network {existing.Name} exists, but is not routed, because its subnets overlap those of network {other.Name}, {Cidrs(other)}: "
            + "recreate this object with other subnets"
        : $"network {existing.Name} exists, but is not routed, because it was created as an isolated network: recreate this object";

    private NetworkResult WithStatus(string reason, string message, bool isReady = false) => new(NeedsFinalizer: true, IsOwned || isReady
        ? new NetworkReport(observed.Generation, _network!.Vni, [.. _network.Subnets.Select(s => s.Cidr)], _network.Nodes().Count,
            isReady, reason, message)
        : new NetworkReport(observed.Generation, null, [], 0, isReady, reason, message));

    private static string Cidrs(VirtualNetworks.Network network) => string.Join(", ", network.Subnets.Select(s => s.Cidr));

    private static string ReasonOf(Rejection? rejection, string fallback) => rejection?.Code switch
    {
        null => fallback,
        RejectionCode.NetworkInvalid => "Invalid",
        RejectionCode.NetworkExists => "Conflict",
        RejectionCode.NetworkInUse => "InUse",
        RejectionCode.VniInUse => "VniInUse",
        RejectionCode.VnisExhausted => "VnisExhausted",
        _ => "Refused",
    };
}
