using System.Collections.Immutable;
using Fabric.Messages;
using Fabric.Messages.Cni;

namespace Fabric.Agent.CniSpec;

/// <summary>A runtime's call that passed all checks that depend only on the call itself.</summary>
/// <param name="Attachment">Set for ADD, DEL and CHECK.</param>
/// <param name="NetNsPath"><c>CNI_NETNS</c> as given; empty where it is missing.</param>
/// <param name="NetNs">Whether the namespace's descriptor was passed with the call.</param>
/// <param name="ValidAttachments">Set for GC: the attachments that the runtime still knows. Empty means that none of this network remain.</param>
/// <param name="CniPath"><c>CNI_PATH</c>, for messages.</param>
public sealed record CniRequest(
    CniCommand Command,
    AttachmentId? Attachment,
    string NetNsPath,
    CniNetNs NetNs,
    CniArgs Args,
    CniConfiguration Configuration,
    ImmutableArray<AttachmentId> ValidAttachments,
    string CniPath,
    CorrelationId Correlation)
{
    /// <summary>The pod's annotations, if they have been read already.</summary>
    public PodAnnotations? Annotations { get; init; }

    /// <inheritdoc cref="PortEvent.AttachmentRequested.PodCreated"/>
    public DateTimeOffset? PodCreated { get; init; }

    /// <summary>The interface whose ADD also creates this one; null for the interface that the runtime requests.</summary>
    public InterfaceName? PrimaryInterface { get; init; }

    /// <summary>Routes that the pod's annotations ask for.</summary>
    public ImmutableArray<RequestedRoute> Routes { get; init; } = [];

    /// <summary>When the runtime sent this DEL, if no agent answered and the CNI binary stored it.</summary>
    public DateTimeOffset? DeferredAt { get; init; }

    /// <summary>Validates a call: environment (CNI error code 4), decoding (6), version (1), configuration (7), in this order.</summary>
    /// <param name="readers">For other plugins' configurations; a type that none of them serves is read as Fabric's own.</param>
    public static CniParseResult Parse(CniRequestFrame frame, CorrelationId correlation, params IEnumerable<ConfigurationReader> readers)
    {
        ArgumentNullException.ThrowIfNull(frame);
        return new CniRequestParser(frame, correlation, readers).Parse();
    }
}

/// <summary>The commands that a runtime sends to the agent (CNI SPEC 1.1, section 2). The binary answers VERSION itself.</summary>
public enum CniCommand
{
    Add,
    Del,
    Check,
    Gc,
    Status,
}

/// <summary>The outcome of <see cref="CniRequest.Parse"/>.</summary>
public abstract record CniParseResult
{
    private CniParseResult()
    {
    }

    /// <summary>The call is well formed.</summary>
    public sealed record Parsed(CniRequest Request) : CniParseResult;

    /// <summary>The call is malformed; nothing may change.</summary>
    /// <param name="CniVersion">The version to write the error in; empty if the call names none.</param>
    public sealed record Failed(CniError Error, string CniVersion) : CniParseResult;
}
