using Fabric.Egress;
using Fabric.Messages;

namespace Fabric.Simulation;

/// <summary>An EgressAddress whose selector changes.</summary>
[Trait("Feature", "egress")]
public sealed class EgressSimulationTests
{
    [Fact]
    [Trait("Tier", "all")]
    public void Selected_pods_leave_by_the_node_that_has_the_address() => Seeds.RunParallel(
        $"{nameof(EgressSimulationTests)}.{nameof(Selected_pods_leave_by_the_node_that_has_the_address)}", 30, run => new FeatureScenario(run).Play(new Workload()));

    private sealed class Workload : IFeatureWorkload
    {
        private static readonly IpAddress s_address = IpAddress.Parse("192.0.2.1");

        // Null: the object does not exist.
        private string? _app;

        public void Change(FeatureScenario world)
        {
            _app = world.Random.Pick<string?>(["web", "web", "db", null]);
            world.Kubernetes.PutPool();
            if (_app is null)
            {
                world.Kubernetes.Delete("fabric.cni.dev", "v1alpha1", "egressaddresses", "out");
                return;
            }
            world.Kubernetes.Apply($$$"""
                {apiVersion: fabric.cni.dev/v1alpha1, kind: EgressAddress, metadata: {name: out},
                 spec: {namespaceSelector: {}, podSelector: {matchLabels: {app: {{{_app}}}}}, addresses: [{{{s_address}}}]}}
                """);
        }

        public string? FindDifference(FeatureScenario world)
        {
            var owners = world.Cluster.Network.Holders()[s_address].Select(m => m.Spec.Name).ToList();
            if (owners.Count != (_app is null ? 0 : 1))
                return $"{owners.Count} machines have {s_address}";
            foreach (var pod in world.Pods)
            {
                var egress = pod.Machine.Agent.Core!.Fold.State.Egress;
                var exits = egress.FindPod(pod.Runtime.PodOf(pod.Attachment).Object!)?.Number is { } number ? egress.Paths[number].EgressIps : [];
                if (!exits.SequenceEqual(pod.App == _app ? [new EgressIpAssignment(s_address, new NodeName(owners[0]))] : []))
                    return $"{pod.App} pod {pod.Name} leaves by '{string.Join(", ", exits)}', and the object selects '{_app}'";
            }
            return null;
        }
    }
}
