using Fabric.Actors;
using Fabric.Datapath.Drivers;
using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.Datapath.Reconcile;

/// <summary>What making and removing an attachment have in common, whichever bridge its port is on.</summary>
/// <remarks>Lives on the event loop. What is no longer wanted as the request says is left alone.</remarks>
public sealed class Plumbing(NodeFold fold, Sandboxes sandboxes, PodLinkTurns links, IEntityHost host, TimeProvider time, IPlumberObserver observer)
{
    /// <summary>The time within which one driver call must end, with all its steps.</summary>
    public static readonly TimeSpan Within = TimeSpan.FromSeconds(25);

    /// <summary>The kernel request that an attachment's state asks for.</summary>
    public static PodLinkRequest LinkOf(PortState port)
    {
        var request = port.Request!;
        // An IPAM plugin names the routes itself. A virtual network needs none: all of it is on the pod's link, and it leads nowhere else.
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
            HearsRouters = request.UserBridge is not null,
        };
    }

    /// <summary>Makes the pod's link, lets <paramref name="join"/> put it on its bridge, and reports the outcome to the port's entity.</summary>
    /// <param name="join">Names its steps to the function that it gets, for the report of a failure.</param>
    public async Task MakeAsync(
        DriverRequest request, AttachmentId attachment, int attempt, Func<NewLink, Action<string>, Task<ForwardingPort>> join, CancellationToken until)
    {
        var step = "state";
        try
        {
            await fold.WhenFoldedAsync(request.Ordering, until);
            if (!fold.State.Ports.TryGetValue(attachment, out var port) || port.Attempt != attempt || !port.IsWanted)
                return;
            step = "sandbox";
            using var sandbox = sandboxes.Borrow(attachment, port.Request!.Sandbox)
                ?? throw new KernelException(RejectionCode.Sandbox, "open the namespace", "no request holds its namespace open any more", false);
            step = "interface";
            var link = LinkOf(port);
            // A pod on a provider network receives what the LAN carries, but its packets to other nodes' pods must fit the tunnels.
            if (port.Request.Virtual is not null && fold.State.Bridge.Configured?.MtuBytes is { } tunnels && tunnels < link.MtuBytes)
                link = link with { PathMtuBytes = tunnels };
            var isInBurst = fold.State.Ports.Any(other => other.Value.Stage is PortStage.Requested or PortStage.Plumbing && other.Key != attachment);
            var made = await links.AttachAsync(link, sandbox, isInBurst, until);
            var madeAt = time.GetUtcNow();
            var there = await join(new NewLink(port, link, made, sandbox), next => step = next);
            Tell(request, new Port.Command.Plumbed(new PortEvent.AttachmentReady(
                attempt, made.HostIfIndex, made.HostMac, made.PodIfIndex, made.Mac, there.OfPort, there.InterfaceUuid,
                madeAt, there.At, made.RoutesLeftOut, UserOfPort: there.UserOfPort)));
        }
        catch (Exception e)
        {
            // After a cancellation, the entity's own timer may report it as well; only the first report counts.
            var (code, message) = FailureOf(attachment, e);
            Tell(request, new Port.Command.PlumbFailed(attempt, step, code, message));
        }
    }

    /// <summary>Lets <paramref name="remove"/> take the attachment apart, and reports the outcome to the port's entity.</summary>
    /// <param name="remove">As for <see cref="MakeAsync"/>.</param>
    public async Task RemoveAsync(
        DriverRequest request, AttachmentId attachment, int attempt, Func<PortState, Action<string>, CancellationToken, Task> remove)
    {
        var step = "state";
        try
        {
            using var deadline = new CancellationTokenSource(Within, time);
            await fold.WhenFoldedAsync(request.Ordering, deadline.Token);
            if (!fold.State.Ports.TryGetValue(attachment, out var port) || port.Attempt != attempt || port.IsWanted)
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
                return (e.IsTransient ? RejectionCode.OvsAway : RejectionCode.Ovs, e.Message);
            case OperationCanceledException:
                return (RejectionCode.Timeout, $"no answer within {Within.TotalSeconds:0} s");
            default:
                observer.PlumbingBroke(attachment, failure);
                return (RejectionCode.Internal, failure.Message);
        }
    }

    private void Tell(DriverRequest request, ICommand command) => host.Tell(request.From, command, request.Correlation, request.Causation);
}

/// <summary>Carries out the driver calls for one kind of port.</summary>
public interface IPortDriver : IDriver
{
    bool Serves(IDriverCall call);
}

/// <summary>A pod's link that is on no bridge yet.</summary>
public sealed record NewLink(PortState Port, PodLinkRequest Request, PodLinkMade Made, Sandbox Sandbox);

/// <summary>A port that forwards.</summary>
/// <param name="At">Since when.</param>
/// <param name="UserOfPort">Its number on a bridge that is not Fabric's.</param>
public sealed record ForwardingPort(OfPort OfPort, string InterfaceUuid, DateTimeOffset At, int? UserOfPort = null);

/// <summary>Receives what an operator should see of driver calls.</summary>
public interface IPlumberObserver
{
    /// <summary>A failure that nobody foresaw: a bug.</summary>
    void PlumbingBroke(AttachmentId attachment, Exception failure);
}
