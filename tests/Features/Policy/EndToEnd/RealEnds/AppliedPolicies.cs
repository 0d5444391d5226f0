using System.Net;
using Fabric.Lab;
using Fabric.Policy;

namespace Fabric.EndToEnd.RealEnds;

/// <summary>Replaces the cluster's policies.</summary>
internal sealed class AppliedPolicies(RealEndsLab lab)
{
    private IReadOnlyList<DrawnPolicy> _applied = [];

    /// <summary>Returns when each agent reports the new policies of its pods, and no others.</summary>
    public async Task ReplaceAsync(IReadOnlyList<DrawnPolicy> policies)
    {
        await Task.WhenAll(_applied.Select(DeleteAsync));
        _applied = policies;
        if (policies.Count > 0)
            lab.Server.Apply(PolicyManifests.Of(policies));
        foreach (var node in lab.Nodes)
            await LabWait.UntilAsync(() => AreReportedAsync(node), $"{node.Lab.Name} has these policies:\n{PolicyManifests.Of(policies)}\n", RackLab.Long);
    }

    private async Task<bool> AreReportedAsync(EndToEndNode node)
    {
        PoliciesResult result;
        try
        {
            result = await NodeAdmin.PoliciesAsync(node);
        }
        catch (HttpRequestException e) when (e.StatusCode == HttpStatusCode.ServiceUnavailable)
        {
            // A busy Open vSwitch has not sent the rules' counters in time.
            return false;
        }

        PolicyRef[] reported =
            [.. result.Rules.Select(rule => rule.Policy), .. result.Pods.SelectMany(pod => pod.IngressPolicies.Concat(pod.EgressPolicies)), .. result.Audited];
        var expected = _applied.Where(policy => policy.Pods.Any(pod => pod.Node == node)).Select(policy => policy.Name);
        return result.Faults.IsEmpty && reported.Select(policy => policy.Name).ToHashSet().SetEquals(expected);
    }

    private Task<bool> DeleteAsync(DrawnPolicy policy) => policy.Kind switch
    {
        PolicyKind.NetworkPolicy => lab.Api.DeleteAsync(NetworkPolicyObject.Resource, "default", policy.Name, null, default),
        PolicyKind.TrafficPolicy => lab.Api.DeleteAsync(TrafficPolicyObject.Resource, "default", policy.Name, null, default),
        PolicyKind.ClusterTrafficPolicy => lab.Api.DeleteAsync(ClusterTrafficPolicyObject.Resource, null, policy.Name, null, default),
        _ => lab.Api.DeleteAsync(ClusterNetworkPolicyObject.Resource, null, policy.Name, null, default),
    };
}
