using System.Collections.Immutable;
using System.Diagnostics;
using System.Text.Json.Serialization.Metadata;
using Fabric.Actors;
using Fabric.Messages;

namespace Fabric.Entities;

/// <summary>
/// The lifecycle of one pod interface, from CNI ADD to DEL. The request is journalled before any work is done, and the address is released only after
/// flows, port and link are removed. Plumbing means creating these three, and unplumbing means removing them.
/// </summary>
public sealed class Port : IEntity<PortState>
{
    public const string PersistenceKind = "port";

    private const string AttachTopic = "attach";
    private const string DetachTopic = "detach";
    private const string AttachDeadline = "attach-deadline";
    private const string RetryTimer = "retry";
    private const string OrphanTimer = "orphan";

    /// <summary>An attachment that takes longer is undone; container runtimes give up after a few minutes.</summary>
    public static TimeSpan AttachTimeout { get; } = TimeSpan.FromSeconds(30);

    /// <summary>How long an orphaned attachment is kept for a late DEL.</summary>
    public static TimeSpan OrphanGrace { get; } = TimeSpan.FromSeconds(60);

    /// <summary>A detachment step whose outcome does not arrive is repeated after this time.</summary>
    private static TimeSpan RetryDelay { get; } = TimeSpan.FromSeconds(10);

    public static PersistenceId Id(AttachmentId attachment) => new(PersistenceKind, attachment.ToString());

    public abstract record Command : ICommand
    {
        private Command()
        {
        }

        /// <param name="Request">The request; its attempt number is filled in by the entity.</param>
        public sealed record Attach(PortEvent.AttachmentRequested Request) : Command;

        public sealed record Detach(AttachmentId Attachment, string Reason) : Command;

        /// <summary>Records a working attachment again after the journal was lost.</summary>
        public sealed record Adopt(PortRecord Record, int HostIfIndex) : Command;

        /// <summary>The pod's interface has disappeared without a DEL.</summary>
        public sealed record Orphan(string Reason) : Command;

        /// <summary>The host's end of the link was wrong and has been repaired.</summary>
        public sealed record LinkRepaired(ImmutableArray<string> Findings) : Command;

        /// <summary>The driver has created the veth pair, port and flows.</summary>
        public sealed record Plumbed(PortEvent.AttachmentReady Ready) : Command;

        /// <summary>Records a new MAC of the pod's interface. The flows accept the pod's packets only from the recorded MAC.</summary>
        public sealed record LearnMac(int Attempt, MacAddress Mac) : Command;

        /// <summary>A feature's change to a ready attachment.</summary>
        public abstract record Amend(int Attempt) : Command
        {
            /// <returns>Null if nothing changes.</returns>
            public abstract PortEvent.AttachmentChanged? EventFor(PortState ready);
        }

        /// <summary>Sets the configuration that service chains require of the pod's interface.</summary>
        public sealed record SetChainConfig(int Attempt, ServiceChainConfig Config) : Command;

        public sealed record PlumbFailed(int Attempt, string Stage, RejectionCode Code, string Message) : Command;

        /// <summary>The driver has removed the flows, port and veth pair.</summary>
        public sealed record Unplumbed(int Attempt) : Command;

        public sealed record UnplumbFailed(int Attempt, string Reason) : Command;

        /// <summary>An attachment took too long.</summary>
        public sealed record Expire(int Attempt) : Command;

        /// <summary>The retry timer of a detachment has fired.</summary>
        public sealed record Retry(int Attempt) : Command;

        /// <summary>Sent after recovery: rolls back an unfinished attachment, or resumes an unfinished detachment.</summary>
        public sealed record Recover : Command;
    }

    public abstract record Reply : IReply
    {
        private Reply()
        {
        }

        public sealed record Attached(PortState State) : Reply;

        public sealed record Detached : Reply;
    }

    public string Kind => PersistenceKind;

    public string StateManifest => "port-state/1";

    public JsonTypeInfo<PortState> StateJson => NodeStateJson.Default.PortState;

    public PortState Initial => PortState.Absent;

    public Decision Decide(PortState state, ICommand command, DateTimeOffset at) => command switch
    {
        Command.Attach attach => Attach(state, attach.Request),
        Command.Detach detach => Detach(state, detach.Reason),
        Command.Adopt adopt => state.Stage == PortStage.Absent ? Adopt(state, adopt) : Decision.AcceptAndReply(new Reply.Attached(state)),
        Command.Orphan orphan => state.Stage == PortStage.Ready && !state.IsOrphaned
            ? Decision.Accept(new PortEvent.AttachmentOrphaned(orphan.Reason))
            : Decision.Nothing,
        Command.LinkRepaired repaired => state.Stage == PortStage.Ready
            ? Decision.Accept(new PortEvent.LinkRepaired(repaired.Findings))
            : Decision.Nothing,
        Command.Plumbed plumbed => state.Stage == PortStage.Plumbing && plumbed.Ready.Attempt == state.Attempt
            ? Decision.Accept(plumbed.Ready)
            : Decision.Nothing,
        Command.LearnMac learn => state.Stage == PortStage.Ready && learn.Attempt == state.Attempt && learn.Mac != state.Request!.Mac
            ? Decision.AcceptAndReply(new Reply.Attached(state), new PortEvent.MacChanged(learn.Mac))
            : Decision.AcceptAndReply(new Reply.Attached(state)),
        Command.Amend amend when state.Stage == PortStage.Ready && amend.Attempt == state.Attempt =>
            amend.EventFor(state) is { } change ? AcceptChange(state, change) : Decision.AcceptAndReply(new Reply.Attached(state)),
        Command.SetChainConfig set when state.Stage == PortStage.Ready && set.Attempt == state.Attempt =>
            (state.Request!.Chains ?? ServiceChainConfig.None) == set.Config
                ? Decision.AcceptAndReply(new Reply.Attached(state))
                : AcceptChange(state, new PortEvent.ChainsChanged(set.Config)),
        Command.Amend or Command.SetChainConfig => Decision.Reject(RejectionCode.DetachedConcurrently, "it was detached meanwhile"),
        Command.PlumbFailed failed => IsAttaching(state) && failed.Attempt == state.Attempt
            ? Fail(state, failed.Stage, failed.Code, failed.Message)
            : Decision.Nothing,
        Command.Expire expire => IsAttaching(state) && expire.Attempt == state.Attempt
            ? Fail(state, state.Stage == PortStage.Requested ? "address" : "plumbing", RejectionCode.Timeout,
                $"not finished within {AttachTimeout.TotalSeconds:0} s")
            : Decision.Nothing,
        Command.Unplumbed unplumbed => state.Stage == PortStage.Unplumbing && unplumbed.Attempt == state.Attempt
            ? Decision.Accept(new PortEvent.PortUnplumbed(state.Attempt))
            : Decision.Nothing,
        Command.UnplumbFailed failed => state.Stage == PortStage.Unplumbing && failed.Attempt == state.Attempt
            ? Decision.Accept(new PortEvent.DetachDelayed(state.Attempt + 1, "removal", failed.Reason))
            : Decision.Nothing,
        Command.Retry retry => IsDetaching(state) && retry.Attempt == state.Attempt
            ? Decision.Accept(new PortEvent.DetachRetried(state.Attempt + 1, "the last try did not finish"))
            : Decision.Nothing,
        Command.Recover when IsAttaching(state) => Fail(state, "recovery", RejectionCode.AgentRestarted, "the agent was restarted meanwhile"),
        Command.Recover when IsDetaching(state) =>
            Decision.Accept(new PortEvent.DetachRetried(state.Attempt + 1, "the agent was restarted meanwhile")),
        Command.Recover => Decision.Nothing,
        AskOutcome outcome when outcome.Attempt == state.Attempt => OnAskOutcome(state, outcome),
        AskOutcome => Decision.Nothing,
        _ => throw new UnreachableException(command.ToString()),
    };

    public PortState Evolve(PortState state, IEvent e) => state.Apply((PortEvent)e);

    public IEnumerable<Effect> React(PortState state, IEvent e)
    {
        switch (e)
        {
            case PortEvent.AttachmentRequested requested:
                foreach (var pool in requested.Pools)
                {
                    var desired = requested.RequestedAddresses.Where(a => IsPoolOf(pool, a)).Cast<IpAddress?>().FirstOrDefault();
                    yield return new Effect.Ask(pool, new AddressPool.Command.Allocate(requested.Attachment, desired,
                        IsClaimed: desired is { } address && requested.Virtual?.Claimed.Contains(address) == true), state.Attempt);
                }
                // Open vSwitch numbers the ports of a bridge that is not Fabric's, and its addresses are in no pool.
                yield return requested.UserBridge is null
                    ? new Effect.Ask(requested.Bridge, new Bridge.Command.AllocateOfPort(requested.Attachment), state.Attempt)
                    : new Effect.CallDriver(new DriverCall.JoinBridge(requested.Attachment, state.Attempt));
                yield return new Effect.StartTimer(AttachDeadline, AttachTimeout, new Command.Expire(state.Attempt));
                break;
            case PortEvent.AddressAssigned or PortEvent.OfPortAssigned when state.Stage == PortStage.Plumbing:
                yield return new Effect.CallDriver(new DriverCall.Plumb(state.Request!.Attachment, state.Attempt));
                break;
            case PortEvent.AttachmentReady:
                yield return new Effect.CancelTimer(AttachDeadline);
                yield return new Effect.ReplyToWaiters(AttachTopic, new Reply.Attached(state));
                break;
            case PortEvent.AttachmentOrphaned:
                yield return DetachAfterGrace(state);
                break;
            case PortEvent.AttachmentFailed failed:
                yield return new Effect.CancelTimer(AttachDeadline);
                yield return new Effect.RejectWaiters(AttachTopic, new Rejection(RejectionCodes.Parse(failed.Code), $"{failed.Stage}: {failed.Message}"));
                foreach (var effect in NextDetachStep(state))
                    yield return effect;
                break;
            case PortEvent.DetachRequested:
                yield return new Effect.CancelTimer(AttachDeadline);
                yield return new Effect.CancelTimer(OrphanTimer);
                yield return new Effect.RejectWaiters(AttachTopic, new Rejection(RejectionCode.DetachedConcurrently, "it was detached while being attached"));
                foreach (var effect in NextDetachStep(state))
                    yield return effect;
                break;
            case PortEvent.PortUnplumbed or PortEvent.DetachRetried:
                foreach (var effect in NextDetachStep(state))
                    yield return effect;
                break;
            case PortEvent.DetachDelayed:
                yield return new Effect.StartTimer(RetryTimer, new Backoff(TimeSpan.FromSeconds(30)).Delay(state.Retries), new Command.Retry(state.Attempt));
                break;
            case PortEvent.Detached:
                yield return new Effect.CancelTimer(RetryTimer);
                yield return new Effect.ReplyToWaiters(DetachTopic, new Reply.Detached());
                break;
        }
    }

    public IEnumerable<Effect> Resume(PortState state)
    {
        if (state.Stage is not (PortStage.Absent or PortStage.Ready))
            yield return new Effect.Tell(Id(state.Request!.Attachment), new Command.Recover());
        else if (state.IsOrphaned)
            yield return DetachAfterGrace(state);
    }

    private static Decision Attach(PortState state, PortEvent.AttachmentRequested desired) => state.Stage switch
    {
        PortStage.Absent => Decision.WaitFor(AttachTopic, desired with { Attempt = state.Attempt + 1 }),
        PortStage.Requested or PortStage.Plumbing when IsSameRequest(state, desired) => Decision.WaitFor(AttachTopic),
        // The recorded attachment no longer exists: detach it and refuse; the runtime retries.
        PortStage.Ready when state.IsOrphaned || state.Request!.BootId != desired.BootId => Decision.WaitFor(
            AttachTopic, new PortEvent.DetachRequested(state.Attempt + 1, "orphaned: a new CNI ADD arrived without a prior DEL")),
        PortStage.Ready when IsSameRequest(state, desired) => Decision.AcceptAndReply(new Reply.Attached(state)),
        PortStage.Requested or PortStage.Plumbing or PortStage.Ready => Decision.Reject(RejectionCode.AttachmentConflict, DescribeConflict(state, desired)),
        _ => Decision.Reject(RejectionCode.Detaching, "the attachment is still being detached"),
    };

    /// <summary>Journals the whole attachment in one commit. The host MAC, the pod's ifindex and the OVSDB UUID are no longer known.</summary>
    private static Decision Adopt(PortState state, Command.Adopt adopt)
    {
        var attempt = state.Attempt + 1;
        var found = adopt.Record;
        return Decision.AcceptAndReply(new Reply.Attached(state),
        [
            found.Request with { Attempt = attempt },
            .. found.Assigned,
            .. found.Request.UserBridge is null ? [new PortEvent.OfPortAssigned(found.OfPort)] : ImmutableArray<PortEvent>.Empty,
            new PortEvent.AttachmentReady(attempt, adopt.HostIfIndex, default, 0, found.Request.Mac, found.OfPort, ""),
        ]);
    }

    /// <summary>Journals a change to a ready attachment, and replies with the resulting state.</summary>
    private static Decision AcceptChange(PortState state, PortEvent.AttachmentChanged change) =>
        Decision.AcceptAndReply(new Reply.Attached(state.Apply(change)), change);

    private static bool IsSameRequest(PortState state, PortEvent.AttachmentRequested desired) =>
        state.Request!.ConfigurationDigest == desired.ConfigurationDigest && state.Request.Sandbox.IsSameNamespace(desired.Sandbox);

    private static string DescribeConflict(PortState state, PortEvent.AttachmentRequested desired) =>
        state.Request!.Sandbox.IsSameNamespace(desired.Sandbox)
            ? "its configuration has changed"
            : $"its network namespace has changed (inode {state.Request.Sandbox.Inode} before, {desired.Sandbox.Inode} now)";

    private static Decision Detach(PortState state, string reason) => state.Stage switch
    {
        PortStage.Absent => Decision.AcceptAndReply(new Reply.Detached()),
        PortStage.Unplumbing or PortStage.Releasing => Decision.WaitFor(DetachTopic),
        _ => Decision.WaitFor(DetachTopic, new PortEvent.DetachRequested(state.Attempt + 1, reason)),
    };

    private static Decision Fail(PortState state, string stage, RejectionCode code, string message) =>
        Decision.Accept(new PortEvent.AttachmentFailed(state.Attempt + 1, stage, code.ToText(), message));

    private static Decision OnAskOutcome(PortState state, AskOutcome outcome) => (state.Stage, outcome.Result) switch
    {
        (PortStage.Requested, AskResult.Replied { Reply: AddressPool.Reply.Allocated allocated }) =>
            state.Assigned.ContainsKey(outcome.From)
                ? Decision.Nothing
                : Decision.Accept(new PortEvent.AddressAssigned(outcome.From, allocated.Address, allocated.Gateway)),
        (PortStage.Requested, AskResult.Replied { Reply: Bridge.Reply.OfPortGranted granted }) =>
            state.OfPort is not null ? Decision.Nothing : Decision.Accept(new PortEvent.OfPortAssigned(granted.OfPort)),
        (PortStage.Requested, AskResult.Rejected rejected) =>
            Fail(state, outcome.From.ToString(), rejected.Reason.Code, rejected.Reason.Message),
        (PortStage.Requested, AskResult.Unavailable unavailable) =>
            Fail(state, outcome.From.ToString(), RejectionCode.Unavailable, unavailable.Reason),
        (PortStage.Releasing, AskResult.Unavailable unavailable) =>
            Decision.Accept(new PortEvent.DetachDelayed(state.Attempt + 1, "release", unavailable.Reason)),
        (PortStage.Releasing, _) => OnReleased(state, outcome.From),
        _ => Decision.Nothing,
    };

    private static Decision OnReleased(PortState state, PersistenceId allocator)
    {
        var remaining = state.Allocators.Remove(allocator);
        return remaining.IsEmpty
            ? Decision.Accept(new PortEvent.AllocationReleased(allocator), new PortEvent.Detached(state.Attempt))
            : Decision.Accept(new PortEvent.AllocationReleased(allocator));
    }

    /// <summary>Starts the next step of a detachment, and a timer that repeats the step if its outcome is lost.</summary>
    private static IEnumerable<Effect> NextDetachStep(PortState state)
    {
        var attachment = state.Request!.Attachment;
        yield return new Effect.StartTimer(RetryTimer, RetryDelay, new Command.Retry(state.Attempt));
        if (state.Stage == PortStage.Unplumbing)
        {
            yield return new Effect.CallDriver(state.Request.UserBridge is null
                ? new DriverCall.Unplumb(attachment, state.Attempt)
                : new DriverCall.LeaveBridge(attachment, state.Attempt));
            yield break;
        }
        foreach (var allocator in state.Allocators)
        {
            ICommand release = allocator == state.Request.Bridge
                ? new Bridge.Command.ReleaseOfPort(attachment)
                : new AddressPool.Command.Release(attachment);
            yield return new Effect.Ask(allocator, release, state.Attempt);
        }
    }

    /// <summary>Gives the runtime time to send its DEL, and detaches without one after that.</summary>
    private static Effect.StartTimer DetachAfterGrace(PortState state) => new(
        OrphanTimer, OrphanGrace, new Command.Detach(state.Request!.Attachment, "orphaned: the pod is gone and no DEL came"));

    private static bool IsAttaching(PortState state) => state.Stage is PortStage.Requested or PortStage.Plumbing;

    private static bool IsDetaching(PortState state) => state.Stage is PortStage.Unplumbing or PortStage.Releasing;

    // Matches by IP family alone, because a pool's CIDR can change.
    public static bool IsPoolOf(PersistenceId pool, IpAddress address) => pool.Key.EndsWith(address.IsV6 ? "-v6" : "-v4", StringComparison.Ordinal);
}

/// <summary>An entity's request to change the kernel and Open vSwitch.</summary>
public abstract record DriverCall : IDriverCall
{
    private DriverCall()
    {
    }

    /// <summary>
    /// Creates the attachment's veth pair, addresses, port and flows. Answered by <see cref="Port.Command.Plumbed"/> or
    /// <see cref="Port.Command.PlumbFailed"/>.
    /// </summary>
    public sealed record Plumb(AttachmentId Attachment, int Attempt) : DriverCall;

    /// <summary>
    /// Removes whichever of the attachment's flows, port and link exist. Answered by <see cref="Port.Command.Unplumbed"/> or
    /// <see cref="Port.Command.UnplumbFailed"/>.
    /// </summary>
    public sealed record Unplumb(AttachmentId Attachment, int Attempt) : DriverCall;

    /// <summary>As <see cref="Plumb"/>, for a bridge that is not Fabric's: veth, addresses, port.</summary>
    public sealed record JoinBridge(AttachmentId Attachment, int Attempt) : DriverCall;

    /// <summary>As <see cref="Unplumb"/>, for a bridge that is not Fabric's.</summary>
    public sealed record LeaveBridge(AttachmentId Attachment, int Attempt) : DriverCall;
}
