using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Datapath.Drivers;
using Fabric.Entities;
using Fabric.Messages;
using Microsoft.Extensions.Logging;

namespace Fabric.Datapath.Reconcile;

/// <summary>Repairs drift on the host ends of pods' links.</summary>
/// <remarks>
/// Lives on the event loop. Changes by a firewall's reload, by NetworkManager or by hand are repaired soon after the kernel reports them. An event in
/// the port's journal stream records each repair.
/// </remarks>
public sealed class LinkReconciler(IKernel kernel, NodeProjection projection, IEntityHost host, TimeProvider time, ILogger<LinkReconciler> log)
{
    private static readonly TimeSpan ResyncInterval = TimeSpan.FromMinutes(1);

    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(1);

    private readonly ChangeSignal _wake = new();

    /// <summary>Attachments whose links the agent itself is changing. They briefly differ from the journal, and must not be repaired.</summary>
    public ISet<AttachmentId> UpdatesInProgress { get; } = new HashSet<AttachmentId>();

    /// <summary>Called when something in the node's network has changed.</summary>
    public void Wake() => _wake.Raise();

    /// <summary>The desired configuration of an attachment's host end.</summary>
    /// <param name="mac">Null if it is not known.</param>
    public static HostLinkRequest RequestFor(PortEvent.AttachmentRequested request, int ifIndex, MacAddress? mac) => new(
        request.Attachment, request.HostInterface, ifIndex, mac, request.MtuBytes, request.UserBridge?.IsUserspace, request.Runtime.Bandwidth?.Ingress)
    {
        IsRepresentor = request.UserBridge?.Function is not null,
    };

    public async Task RunAsync(CancellationToken cancellationToken)
    {
        while (true)
        {
            var pause = ResyncInterval;
            if (await RepairAsync(projection.State.Ports.Values, cancellationToken) is { } failure)
            {
                log.LogWarning("the pods' veth pairs can't be checked or repaired; retrying: {Reason}", failure);
                pause = RetryDelay;
            }
            await _wake.NextAsync(pause, time, cancellationToken);
        }
    }

    /// <summary>Repairs the links of these ports.</summary>
    /// <returns>Null on success; else the error message.</returns>
    public async Task<string?> RepairAsync(IEnumerable<PortState> ports, CancellationToken cancellationToken)
    {
        ImmutableArray<HostLinkRequest> desired =
        [
            .. ports.Where(p => p is { Stage: PortStage.Ready, IsOrphaned: false } && !UpdatesInProgress.Contains(p.Request!.Attachment))
                .Select(p => RequestFor(p.Request!, p.Ready!.HostIfIndex, MacOf(p))),
        ];
        try
        {
            foreach (var repair in await kernel.RepairLinksAsync(desired, cancellationToken))
            {
                log.LogWarning("the host-side veth of {Attachment} was repaired: {Findings}", repair.Attachment, string.Join(", ", repair.Findings));
                host.Tell(Port.Id(repair.Attachment), new Port.Command.LinkRepaired(repair.Findings), CorrelationId.None);
            }
            return null;
        }
        catch (KernelException e)
        {
            return e.Message;
        }
    }

    /// <summary>The MAC to enforce on the host end; null if it is unknown, or for a representor, whose MAC the NIC manages.</summary>
    private static MacAddress? MacOf(PortState port) =>
        port.Ready!.HostMac == default || port.Request!.UserBridge?.Function is not null ? null : port.Ready.HostMac;
}
