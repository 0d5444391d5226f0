using System.Collections.Immutable;
using Fabric.Datapath.Drivers;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;

namespace Fabric.Datapath.Reconcile;

/// <summary>Sends flow and group changes as one OpenFlow bundle. If Open vSwitch refuses it, finds the refused parts and sends the rest.</summary>
/// <remarks>
/// Open vSwitch reports only the first refused message. Bisection finds k refused parts among n with O(k log n) bundles, and sends each part O(log n)
/// times.
/// </remarks>
internal sealed class FlowSender(ISwitch ovs, FlowPlan planner)
{
    /// <param name="plan">The desired flows by owner: the port, peer or other entity that they belong to.</param>
    /// <returns>The refused parts. A pod whose policy flows were refused loses its own flows too. All removals have taken effect.</returns>
    /// <exception cref="SwitchException">The session failed, and it is not known what took effect.</exception>
    public async Task<ImmutableArray<RefusedPart>> SendAsync(
        ImmutableArray<Flow> removed, ImmutableArray<Flow> added, PlannedGroups groups, Plan plan, CancellationToken cancellationToken)
    {
        if (await TrySendAsync(removed, added, groups.Change, cancellationToken) is null)
            return [];
        var unowned = added.ToHashSet();
        var refused = ImmutableArray.CreateBuilder<RefusedPart>();
        var parts = PartsOf(plan, unowned, groups).ToLookup(part => planner.IsFilter(part.Owner));
        // Send policy filters first, so that no pod forwards unfiltered traffic. They stay in one bundle unless one of them is refused.
        if (parts[true].Any())
            await SendOrSplitAsync([.. parts[true]], refused, cancellationToken);
        var blocked = planner.PortsBlockedBy(refused).ToHashSet();
        // The previous version of a refused filter may allow more, so delete it too.
        if (refused.Count > 0)
        {
            var unsafeFlows = blocked.SelectMany(owner => plan.GetValueOrDefault(owner, [])).Concat(refused.SelectMany(part => part.Flows));
            await ovs.ChangeFlowsAsync([.. unsafeFlows.Select(f => f.Flow)], [], GroupChange.None, cancellationToken);
        }
        foreach (var kind in parts[false].Where(part => !blocked.Contains(part.Owner)).GroupBy(part => part.Owner.Kind))
            await SendOrSplitAsync([.. kind], refused, cancellationToken);
        await ovs.ChangeFlowsAsync(removed, [.. added.Where(unowned.Contains)], new GroupChange([], groups.Deleted), cancellationToken);
        return refused.ToImmutable();
    }

    /// <summary>
    /// Splits a change into atomic parts, one for each owner's flows and groups. Each filter flow is a separate part, because filters serve many
    /// rules and pods.
    /// </summary>
    /// <param name="added">Flows that have an owner in the plan are removed from this set.</param>
    private IEnumerable<BundlePart> PartsOf(Plan plan, HashSet<Flow> added, PlannedGroups groups)
    {
        var groupsOf = groups.Set.ToLookup(g => g.Owner, g => g.Group);
        foreach (var owner in plan.Keys.Union(groupsOf.Select(g => g.Key)))
        {
            ImmutableArray<PlannedFlow> flows = [.. plan.GetValueOrDefault(owner, []).Where(flow => added.Remove(flow.Flow))];
            if (planner.IsFilter(owner))
            {
                foreach (var flow in flows)
                    yield return new BundlePart(owner, [flow], []);
            }
            else if (!flows.IsEmpty || groupsOf.Contains(owner))
            {
                yield return new BundlePart(owner, flows, [.. groupsOf[owner]]);
            }
        }
    }

    private async Task SendOrSplitAsync(BundlePart[] parts, ImmutableArray<RefusedPart>.Builder refused, CancellationToken cancellationToken)
    {
        var groups = new GroupChange([.. parts.SelectMany(part => part.Groups)], []);
        if (await TrySendAsync([], [.. parts.SelectMany(part => part.Flows).Select(f => f.Flow)], groups, cancellationToken) is not { } reason)
            return;
        if (parts is [var only])
        {
            refused.Add(new RefusedPart(only.Owner, only.Flows, reason));
            return;
        }
        await SendOrSplitAsync(parts[..(parts.Length / 2)], refused, cancellationToken);
        await SendOrSplitAsync(parts[(parts.Length / 2)..], refused, cancellationToken);
    }

    /// <returns>Why it was refused; null if it took effect.</returns>
    private async Task<string?> TrySendAsync(ImmutableArray<Flow> removed, ImmutableArray<Flow> added, GroupChange groups, CancellationToken cancellationToken)
    {
        try
        {
            await ovs.ChangeFlowsAsync(removed, added, groups, cancellationToken);
            return null;
        }
        catch (SwitchException e) when (e.IsRefusal)
        {
            return e.Message;
        }
    }

    private sealed record BundlePart(PersistenceId Owner, ImmutableArray<PlannedFlow> Flows, ImmutableArray<GroupDescription> Groups);
}

/// <summary>Flows of one owner that are not on the bridge, because Open vSwitch refused one of them or one of the owner's groups.</summary>
/// <param name="Reason">Open vSwitch's error, and what it was for.</param>
public sealed record RefusedPart(PersistenceId Owner, ImmutableArray<PlannedFlow> Flows, string Reason);
