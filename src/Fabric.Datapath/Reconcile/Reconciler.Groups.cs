using System.Collections.Immutable;
using Fabric.Datapath.Drivers;
using Fabric.Datapath.Pipeline;
using Fabric.Datapath.Services;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;
using Fabric.Services;

namespace Fabric.Datapath.Reconcile;

/// <summary>
/// The groups that choose Services' endpoints. They are changed in one bundle with the flows that lead to them. The journal does not have them, because they
/// follow from the Services that it has.
/// </summary>
public sealed partial class Reconciler
{
    private const int MostGroupsNamed = 20, ComparedAtOnce = 200;

    // Whose groups are on the bridge.
    private ServiceState _grouped = ServiceState.Empty;

    private readonly KeptEndpoints _kept = new();

    private string _lastGroups = "";

    private static ServiceState Served(NodeState state) => state.Services.Scope == ServiceScope.Off ? ServiceState.Empty : state.Services;

    /// <summary>What must change of the groups, so that they are those of a state.</summary>
    /// <param name="retried">Owners that were refused, whose groups may be missing.</param>
    private GroupChange GroupsTo(ServiceState services, ImmutableArray<PersistenceId> retried)
    {
        if (ReferenceEquals(services, _grouped) && retried.IsEmpty)
            return GroupChange.None;
        var set = ImmutableArray.CreateBuilder<GroupDescription>();
        set.AddRange(retried.SelectMany(owner => GroupsOf(FrontendPlan.FrontendOf(owner, services), services.Scope)));
        var deleted = ImmutableArray.CreateBuilder<uint>();
        foreach (var change in services.ChangesSince(_grouped))
        {
            var before = GroupsOf(change.Old, services.Scope).ToDictionary(g => g.Id);
            foreach (var group in GroupsOf(change.New, services.Scope))
            {
                if (!before.Remove(group.Id, out var known) || !known.Equals(group))
                    set.Add(group);
            }
            deleted.AddRange(before.Keys);
        }
        return new GroupChange(set.ToImmutable(), deleted.ToImmutable());
    }

    /// <summary>The bridge has the groups of a state.</summary>
    private void ConfirmGroups(ServiceState services)
    {
        _connections.Add(services.ChangesSince(_grouped).SelectMany(change => ConnectionFlush.ForDatagrams(change, services.Scope)));
        // The audit gives the learned flows their new timeout.
        if (services.ChangesSince(_grouped).Any(c => c is { Old.AffinitySeconds: > 0 and var old, New.AffinitySeconds: > 0 and var now } && old != now))
            AuditNow();
        _grouped = services;
    }

    private static IEnumerable<GroupDescription> GroupsOf(ServiceFrontend? frontend, ServiceScope scope) =>
        frontend is null ? [] : FrontendGroups.For(frontend, scope);

    /// <summary>Compares the bridge's groups with the wanted ones.</summary>
    /// <returns>The wanted ones that are not there in this form, and those there that are not wanted in theirs.</returns>
    private static async Task<(ImmutableArray<GroupDescription> Missing, ImmutableArray<GroupDescription> Foreign)> CompareAsync(
        ImmutableArray<GroupDescription> actual, ServiceState services)
    {
        if (actual.IsEmpty && ReferenceEquals(services, ServiceState.Empty))
            return ([], []);
        var there = actual.ToDictionary(g => g.Id);
        var missing = ImmutableArray.CreateBuilder<GroupDescription>();
        var compared = 0;
        foreach (var group in services.Frontends.SelectMany(frontend => FrontendGroups.For(frontend, services.Scope)))
        {
            // There may be tens of thousands. Others on the event loop get their turns meanwhile.
            if (++compared % ComparedAtOnce == 0)
                await Task.Yield();
            if (there.TryGetValue(group.Id, out var known) && known.Equals(group))
                there.Remove(group.Id);
            else
                missing.Add(group);
        }
        return (missing.ToImmutable(), [.. there.Values]);
    }

    /// <summary>
    /// Deletes groups that others made. It must run after the flows are repaired: deleting a group deletes the flows that lead to it, so a wanted flow that
    /// somebody has sent to a group must be back before.
    /// </summary>
    /// <param name="replaced">The groups that have taken the place of some of them.</param>
    private async Task DeleteForeignGroupsAsync(
        BridgeEvent.BridgeConfigured bridge, ImmutableArray<GroupDescription> groups, ImmutableArray<GroupDescription> replaced, bool removes,
        CancellationToken cancellationToken)
    {
        if (removes)
        {
            foreach (var group in groups.Select(g => g.Id).Except(replaced.Select(g => g.Id)))
                await _switch.DeleteGroupAsync(group, cancellationToken);
        }
        // One of Services that is out of date, as after a restart of the agent, is nobody else's.
        groups = [.. groups.Where(group => !ServiceGroups.IsOne(group))];
        // With --drift report every audit finds the same groups. Report them once.
        var finding = string.Join('\n', groups);
        var isNews = finding != _lastGroups;
        _lastGroups = removes ? "" : finding;
        if (groups.IsEmpty || !isNews)
            return;
        _observer.ForeignGroupsFound(groups.Length, removes);
        Record(bridge, new FlowEvent.ForeignGroupsFound(groups.Length, [.. groups.Take(MostGroupsNamed).Select(g => g.ToString())], removes),
            EventCause.None);
    }
}
