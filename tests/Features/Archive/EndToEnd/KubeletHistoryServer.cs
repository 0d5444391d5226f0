using Fabric.Lab;

namespace Fabric.EndToEnd;

internal static class KubeletHistoryServer
{
    /// <summary>Adds the server as its guide says, with a volume on the first node.</summary>
    public static void Add(GuideLab lab)
    {
        var (manual, node) = (lab.Manual, lab.Nodes[0].Name);
        lab.Kubelets[0].Shell("mkdir -p /var/lib/fabric/volume");
        lab.Cluster.Apply($$"""
            apiVersion: v1
            kind: PersistentVolume
            metadata: {name: history}
            spec:
              capacity: {storage: 20Gi}
              accessModes: [ReadWriteOnce]
              local: {path: /var/lib/fabric/volume}
              nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [{{node}}]}]}]} }
            """);
        // The lab's API server runs on no node.
        LabCommand.Run("ip", "route", "replace", "10.96.0.0/16", "via", $"{lab.Nodes[0].Address}");
        manual.Run("guides/history-server.md", "Add the server");
    }
}
