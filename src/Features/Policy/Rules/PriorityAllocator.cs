namespace Fabric.Policy;

/// <summary>Gives the rules of ClusterNetworkPolicies their order within the tier.</summary>
/// <remarks>
/// Each priority has <see cref="SlotsPerPriority"/> rule slots per direction, so a new policy moves only rules of its own priority. Policies of one priority
/// are ordered by name. If they need more slots, the next policy wraps around to the priority's first slot: the API does not define which of them wins, and
/// the order within each policy is preserved.
/// </remarks>
internal sealed class PriorityAllocator
{
    private const int SlotsPerPriority = ClusterPolicyReader.MaxRules;

    private readonly Dictionary<(PolicyTier, int), SortedList<string, NodePolicy>> _policies = [];

    /// <summary>Replaces one policy with another. Either may be null.</summary>
    /// <returns>Whether the order changed for a rule that a pod may use.</returns>
    public bool Replace(NodePolicy? old, NodePolicy? @new)
    {
        var hasMoved = false;
        if (old is not null && (@new is null || KeyOf(old) != KeyOf(@new)) && _policies.TryGetValue(KeyOf(old), out var oldGroup))
        {
            oldGroup.Remove(old.Definition.Ref.Name);
            if (oldGroup.Count == 0)
                _policies.Remove(KeyOf(old));
            hasMoved = AssignSlots(oldGroup.Values);
        }
        if (@new is null)
            return hasMoved;
        if (!_policies.TryGetValue(KeyOf(@new), out var newGroup))
            _policies[KeyOf(@new)] = newGroup = new SortedList<string, NodePolicy>(StringComparer.Ordinal);
        newGroup[@new.Definition.Ref.Name] = @new;
        return hasMoved | AssignSlots(newGroup.Values);
    }

    private static (PolicyTier, int) KeyOf(NodePolicy policy) => (policy.Definition.Tier, policy.Definition.Priority);

    private static bool AssignSlots(IList<NodePolicy> policies)
    {
        var (ingress, egress, hasMoved) = (0, 0, false);
        foreach (var policy in policies)
        {
            ingress = ingress + policy.IngressSlots > SlotsPerPriority ? 0 : ingress;
            egress = egress + policy.EgressSlots > SlotsPerPriority ? 0 : egress;
            var first = policy.Definition.Priority * SlotsPerPriority;
            hasMoved |= policy.SetFirstOrders(first + ingress, first + egress);
            ingress += policy.IngressSlots;
            egress += policy.EgressSlots;
        }
        return hasMoved;
    }
}
