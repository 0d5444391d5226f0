using Fabric.Actors;
using Fabric.Datapath.Drivers;
using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.Datapath.Reconcile;

/// <summary>The steps of creating and removing an attachment (a pod interface) that are the same for every bridge.</summary>
/// <remarks>Lives on the event loop. Ignores a request that a newer attempt or stage of the port has made obsolete.</remarks>
public sealed class AttachmentSteps(
    NodeProjection projection, Sandboxes sandboxes, PodLinkQueue links, IEntityHost host, TimeProvider time, IPortDriverObserver observer)
{
    /// <summary>The timeout for one driver call, with all its steps.</summary>
    public static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(25);

    /// <summary>The desired configuration of an attachment's link.</summary>
    public static PodLinkRequest LinkRequestFor(PortState port)
    {
        var request = port.Request!;
        // Add no default route if an IPAM plugin supplies the routes, or on a virtual network, whose whole subnet is on-link.
        var routes = request.DelegatedAddresses.Length > 0 || request.Virtual is not null
            ? request.Routes
            : [.. request.Routes.Concat(port.Assigned.Values.OrderBy(a => a.Address.Address)
                .Select(a => new PodRoute(new Cidr(a.Gateway.IsV6 ? IpAddress.V6(0) : IpAddress.V4(0), 0), a.Gateway)))
                .DistinctBy(r => r.Destination)];
        return new PodLinkRequest(
            request.Attachment, request.HostInterface, request.Mac, request.MtuBytes, port.Addresses, routes)
        {
            IsUserspace = request.UserBridge?.IsUserspace,
            Function = request.UserBridge?.Function,
            AcceptsRa = request.UserBridge is not null,
        };
    }

    /// <summary>Creates the pod's link, calls <paramref name="addToBridge"/> to add it to its bridge, and reports the outcome to the port's entity.</summary>
    /// <param name="addToBridge">Passes the name of each step to its callback, so that an error can name the failed step.</param>
    public async Task CreateAsync(
        DriverRequest request, AttachmentId attachment, int attempt, Func<NewLink, Action<string>, Task<ForwardingPort>> addToBridge, CancellationToken token)
    {
        var step = "state";
        try
        {
            await projection.WhenAppliedAsync(request.Ordering, token);
            if (!projection.State.Ports.TryGetValue(attachment, out var port) || port.Attempt != attempt || !port.IsDesired)
                return;
            step = "sandbox";
            using var sandbox = sandboxes.Acquire(attachment, port.Request!.Sandbox);
            if (sandbox is null)
            {
                // A repeated ADD may get this answer too. Its namespace is fine, so it only has to try again.
                Tell(request, new Port.Command.PlumbFailed(attempt, step, RejectionCode.Unavailable, "the CNI request ended before the pod was attached"));
                return;
            }
            step = "interface";
            var link = LinkRequestFor(port);
            // A pod on a provider network receives packets up to the LAN's MTU, but its packets to remote pods must fit the tunnels.
            if (port.Request.Virtual is not null && projection.State.Bridge.Configured?.MtuBytes is { } tunnelMtu && tunnelMtu < link.MtuBytes)
                link = link with { PathMtuBytes = tunnelMtu };
            var isInBurst = projection.State.Ports.Any(other => other.Value.Stage is PortStage.Requested or PortStage.Plumbing && other.Key != attachment);
            var created = await links.AttachAsync(link, sandbox, isInBurst, token);
            var createdAt = time.GetUtcNow();
            var forwarding = await addToBridge(new NewLink(port, link, created, sandbox), next => step = next);
            Tell(request, new Port.Command.Plumbed(new PortEvent.AttachmentReady(
                attempt, created.HostIfIndex, created.HostMac, created.PodIfIndex, created.Mac, forwarding.OfPort, forwarding.InterfaceUuid,
                createdAt, forwarding.At, created.SkippedRoutes, UserOfPort: forwarding.UserOfPort)));
        }
        catch (Exception e)
        {
            // After a cancellation, the entity's own timer may report it as well; only the first report counts.
            var (code, message) = FailureOf(attachment, e);
            Tell(request, new Port.Command.PlumbFailed(attempt, step, code, message));
        }
    }

    /// <summary>Calls <paramref name="remove"/> to tear down the attachment, and reports the outcome to the port's entity.</summary>
    /// <param name="remove">Passes the name of each step to its callback, as in <see cref="CreateAsync"/>.</param>
    public async Task RemoveAsync(
        DriverRequest request, AttachmentId attachment, int attempt, Func<PortState, Action<string>, CancellationToken, Task> remove)
    {
        var step = "state";
        try
        {
            using var deadline = new CancellationTokenSource(CallTimeout, time);
            await projection.WhenAppliedAsync(request.Ordering, deadline.Token);
            if (!projection.State.Ports.TryGetValue(attachment, out var port) || port.Attempt != attempt || port.IsDesired)
                return;
            await remove(port, next => step = next, deadline.Token);
            Tell(request, new Port.Command.Unplumbed(attempt));
        }
        catch (Exception e)
        {
            Tell(request, new Port.Command.UnplumbFailed(attempt, $"{step}: {FailureOf(attachment, e).Message}"));
        }
    }

    private (RejectionCode Code, string Message) FailureOf(AttachmentId attachment, Exception failure)
    {
        switch (failure)
        {
            case KernelException e:
                return (e.Code, e.Message);
            case SwitchException e:
                return (e.IsTransient ? RejectionCode.OvsUnavailable : RejectionCode.Ovs, e.Message);
            case OperationCanceledException:
                return (RejectionCode.Timeout, $"no answer within {CallTimeout.TotalSeconds:0} s");
            default:
                observer.UnexpectedFailure(attachment, failure);
                return (RejectionCode.Internal, failure.Message);
        }
    }

    private void Tell(DriverRequest request, ICommand command) => host.Tell(request.From, command, request.Correlation, request.Causation);
}

/// <summary>Runs the kernel and Open vSwitch operations for one kind of port.</summary>
public interface IPortDriver : IDriver
{
    bool CanHandle(IDriverCall call);
}

/// <summary>A pod's link that has not been added to a bridge yet.</summary>
public sealed record NewLink(PortState Port, PodLinkRequest Request, PodLinkResult Created, Sandbox Sandbox);

/// <summary>A bridge port that has begun to forward traffic.</summary>
/// <param name="At">When it began to forward.</param>
/// <param name="UserOfPort">Its number on a bridge that is not Fabric's.</param>
public sealed record ForwardingPort(OfPort OfPort, string InterfaceUuid, DateTimeOffset At, int? UserOfPort = null);

/// <summary>Receives driver failures that the operator should see.</summary>
public interface IPortDriverObserver
{
    /// <summary>An unexpected exception, which indicates a bug.</summary>
    void UnexpectedFailure(AttachmentId attachment, Exception failure);
}
