using System.Collections.Immutable;
using Fabric.Messages;

namespace Fabric.Datapath.Drivers;

/// <summary>The result of looking up an SR-IOV virtual function (VF).</summary>
public abstract record VfLookup
{
    private VfLookup()
    {
    }

    /// <param name="Representor">The host device that represents the VF's port on the NIC's embedded switch.</param>
    /// <param name="Uplinks">The devices that may connect the NIC to a bridge, the likeliest first.</param>
    public sealed record Found(VirtualFunction Function, InterfaceName Representor, ImmutableArray<string> Uplinks) : VfLookup;

    /// <summary>The PCI address is not that of a usable VF.</summary>
    /// <param name="Requirement">The requirement that the address violates, for the error message.</param>
    public sealed record Invalid(string Requirement) : VfLookup;

    /// <summary>The VF is temporarily unavailable.</summary>
    /// <param name="Representor">As in <see cref="Found"/>.</param>
    public sealed record Unavailable(string Reason, InterfaceName? Representor) : VfLookup;
}

/// <summary>A virtual function that is or was assigned to a pod.</summary>
/// <param name="Sandbox">The pod's namespace; null if it is known only from a CNI request.</param>
public sealed record AssignedVf(AttachmentId Attachment, VirtualFunction Function, InterfaceName Representor, SandboxRef? Sandbox)
{
    /// <summary>Whether another program assigned it to the pod, so that it has no alias of Fabric's.</summary>
    public bool IsForeign { get; init; }
}
