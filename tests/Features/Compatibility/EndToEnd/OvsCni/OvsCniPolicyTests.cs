using System.Text;
using Fabric.Kubernetes;
using Fabric.Lab;

namespace Fabric.EndToEnd;

[Trait("Feature", "compatibility")]
[Trait("Feature", "ovs-cni")]
[Trait("Feature", "policies")]
public sealed class OvsCniPolicyTests(PolicyLab lab) : IClassFixture<PolicyLab>
{
    private static readonly TimeSpan Long = TimeSpan.FromSeconds(60);

    [SkippableFact]
    [Trait("Tier", "all")]
    public Task A_MultiNetworkPolicy_isolates_a_port_of_type_ovs() => lab.TestAsync(async () =>
    {
        lab.Server.Apply($$$"""
            apiVersion: k8s.cni.cncf.io/v1
            kind: NetworkAttachmentDefinition
            metadata: {name: mynet, namespace: default}
            spec: {config: '{"cniVersion": "1.0.0", "type": "ovs", "bridge": "{{{UserBridgeLab.Bridge}}}"}'}
            """);
        PutPolicy("web");
        using var web = await AttachAsync("web", "192.0.2.2");
        using var other = await AttachAsync("other", "192.0.2.3");
        using var db = await AttachAsync("db", "192.0.2.1");
        Assert.False(other.Pod.Pings("192.0.2.1"));
        await LabWait.UntilAsync(() => Task.FromResult(web.Pod.Pings("192.0.2.1")), "the label is allowed", Long);
        Assert.False(other.Pod.Pings("192.0.2.1"));
        other.Pod.MustPing(db.Pod.Address);

        await lab.First.CrashAndRestartAsync();
        PutPolicy("other");
        await LabWait.UntilAsync(() => Task.FromResult(other.Pod.Pings("192.0.2.1") && !web.Pod.Pings("192.0.2.1")), "the next agent follows changes", Long);
        await lab.Api.DeleteAsync(Fabric.Policy.MultiNetworkPolicyObject.Resource, "default", "lan", null, default);
        await LabWait.UntilAsync(() => Task.FromResult(web.Pod.Pings("192.0.2.1")), "the policy is gone", Long);

        async Task<UserPod> AttachAsync(string app, string address)
        {
            var pod = new UserPod(await lab.AttachAsync(lab.First, $"{app}-ovs", app), $"\"bridge\": \"{UserBridgeLab.Bridge}\"");
            await pod.AddAsync();
            pod.SetAddress($"{address}/24");
            await lab.Api.PatchAsync(PodObject.Resource, "default", $"{app}-ovs", new ApiPatch.Merge(Encoding.UTF8.GetBytes(
                $$$"""
                {"metadata": {"annotations": {"k8s.v1.cni.cncf.io/network-status":
                  "[{\"name\": \"default/mynet\", \"interface\": \"net1\", \"ips\": [\"{{{address}}}\"]}]"} } }
                """)), null, default);
            return pod;
        }

        void PutPolicy(string app) => lab.Server.Apply($$$"""
            apiVersion: k8s.cni.cncf.io/v1beta1
            kind: MultiNetworkPolicy
            metadata: {name: lan, namespace: default, annotations: {k8s.v1.cni.cncf.io/policy-for: mynet}}
            spec: {podSelector: {matchLabels: {app: db}}, ingress: [{from: [{podSelector: {matchLabels: {app: {{{app}}} } } }]}]}
            """);
    });
}
