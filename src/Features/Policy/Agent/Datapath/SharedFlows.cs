using System.Collections.Immutable;
using Fabric.Datapath.Reconcile;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;

namespace Fabric.Policy.Agent;

/// <summary>Merges policy rules' flow entries (parts) that have the same match into one flow. Only flows whose parts have changed are rebuilt.</summary>
internal sealed class SharedFlows(DropCopies copies)
{
    private readonly Dictionary<PersistenceId, Dictionary<FlowKey, SharedFlow>> _byOwner = [];
    private readonly HashSet<PersistenceId> _changed = [];

    private bool _usesDeniedTable;

    /// <summary>Sets whether the flows that drop egress packets look them up in <see cref="PolicyLayout.EgressDeniedTable"/> first.</summary>
    public void UseDeniedTable(bool isEnabled)
    {
        if (isEnabled == _usesDeniedTable)
            return;

        _usesDeniedTable = isEnabled;
        foreach (var (owner, flows) in _byOwner)
        {
            foreach (var (_, flow) in flows.Where(f => IsEgress(f.Key) && f.Value.Parts.Any(part => part.IsDrop)))
            {
                flow.Invalidate();
                _changed.Add(owner);
            }
        }
    }

    /// <summary>Adds parts. The same part may come from several sources, and stays until the last of them is gone.</summary>
    public void Add(IEnumerable<PolicyFlowPart> parts)
    {
        foreach (var part in parts)
        {
            if (!_byOwner.TryGetValue(part.Owner, out var flows))
                _byOwner[part.Owner] = flows = [];
            if (!flows.TryGetValue(part.Key, out var flow))
                flows[part.Key] = flow = new SharedFlow(CopiesOf(part.Key));
            if (flow.Add(part))
                _changed.Add(part.Owner);
        }
    }

    /// <summary>Removes parts that were added earlier.</summary>
    public void Remove(IEnumerable<PolicyFlowPart> parts)
    {
        foreach (var part in parts)
        {
            var flows = _byOwner[part.Owner];
            if (!flows[part.Key].Remove(part))
                continue;
            _changed.Add(part.Owner);
            if (!flows[part.Key].IsEmpty)
                continue;
            flows.Remove(part.Key);
            if (flows.Count == 0)
                _byOwner.Remove(part.Owner);
        }
    }

    public IEnumerable<PolicyFlowPart> PartsOf(PersistenceId owner, FlowKey flow) => _byOwner.GetValueOrDefault(owner)?.GetValueOrDefault(flow)?.Parts ?? [];

    /// <summary>The flows of each owner that has changed since the last call. An owner without flows has been removed.</summary>
    public IEnumerable<(PersistenceId Owner, ImmutableArray<PlannedFlow> Flows)> TakeChanges(ulong cookie)
    {
        foreach (var owner in _changed)
        {
            yield return (owner, _byOwner.TryGetValue(owner, out var flows)
                ? [.. flows.Select(f => f.Value.Build(f.Key, cookie, _usesDeniedTable && IsEgress(f.Key))).OrderBy(f => f.Text.Id)]
                : []);
        }
        _changed.Clear();
    }

    /// <summary>A drop after the policy tables is no verdict on a connection.</summary>
    private DropCopies CopiesOf(FlowKey flow) => flow.Table < (byte)PipelineTable.Commit ? copies : DropCopies.None;

    private static bool IsEgress(FlowKey flow) => flow.Table is >= (byte)PipelineTable.EgressAdmin and <= (byte)PipelineTable.EgressDefault;

    private sealed class SharedFlow(DropCopies copies)
    {
        /// <summary>Sorted by rule, because a pod's flow has a part for each of its rules, which may be thousands.</summary>
        private readonly List<(PolicyFlowPart Part, int Sources)> _parts = new(1);
        private PlannedFlow? _cached;

        public bool IsEmpty => _parts.Count == 0;

        public IEnumerable<PolicyFlowPart> Parts => _parts.Select(p => p.Part);

        /// <returns>Whether the part is new.</returns>
        public bool Add(PolicyFlowPart part)
        {
            var at = IndexOf(part);
            if (at >= 0)
            {
                _parts[at] = (part, _parts[at].Sources + 1);
                return false;
            }
            _parts.Insert(~at, (part, 1));
            _cached = null;
            return true;
        }

        /// <returns>Whether the last reference to the part was removed.</returns>
        public bool Remove(PolicyFlowPart part)
        {
            var at = IndexOf(part);
            if (_parts[at].Sources > 1)
            {
                _parts[at] = (part, _parts[at].Sources - 1);
                return false;
            }
            _parts.RemoveAt(at);
            _cached = null;
            return true;
        }

        public void Invalidate() => _cached = null;

        public PlannedFlow Build(FlowKey key, ulong cookie, bool usesDeniedTable) => _cached ??= PlannedFlow.Of(new Flow
        {
            Cookie = cookie, Table = key.Table, Priority = key.Priority, Match = key.Match, Actions = Actions(usesDeniedTable),
        });

        /// <returns>If the part is missing, the complement of the position after the last part of its rule.</returns>
        private int IndexOf(PolicyFlowPart part)
        {
            var (at, end) = (0, _parts.Count);
            while (at < end)
            {
                var middle = (at + end) / 2;
                (at, end) = _parts[middle].Part.Rule < part.Rule ? (middle + 1, end) : (at, middle);
            }
            for (; at < _parts.Count && _parts[at].Part.Rule == part.Rule; at++)
            {
                if (_parts[at].Part == part)
                    return at;
            }
            return ~at;
        }

        /// <summary>All conjunctions, or else the actions of the first rule. Rules that drop come first.</summary>
        private ActionList Actions(bool usesDeniedTable)
        {
            var inOrder = _parts.Select(p => p.Part).OrderBy(p => p.Precedence).ToArray();
            if (!inOrder[0].IsDrop)
                return inOrder[0].Actions is [ConjunctionAction] ? [.. inOrder.SelectMany(p => p.Actions)] : inOrder[0].Actions;

            ActionList drop = copies switch
            {
                DropCopies.All => [FlowAction.Resubmit((byte)PolicyLayout.DropShareTable), .. PolicyFlows.DropActions(logs: true)],
                DropCopies.Logged => inOrder[0].Actions,
                _ => ActionList.Drop,
            };
            return usesDeniedTable ? [FlowAction.Resubmit((byte)PolicyLayout.EgressDeniedTable), .. drop] : drop;
        }
    }
}
