namespace Fabric.Lab;

/// <summary>The chart's roles for a history server that runs outside the cluster, and its users.</summary>
public static class LabHistoryAccess
{
    /// <param name="address">Where the API server reaches it.</param>
    /// <returns>The path of the server's kubeconfig.</returns>
    public static string Install(LabKubernetes cluster, string address, bool isLocal)
    {
        var roles = File.ReadLines(Path.Combine(LabCheckout.Root, "charts", "fabric", "templates", "history-rbac.yaml"));
        cluster.Apply(string.Join('\n', roles.Where(line => !line.StartsWith("{{", StringComparison.Ordinal))));
        cluster.Kubectl("create", "service", "externalname", "fabric-history", "-n", "fabric-system", $"--external-name={address}");
        return cluster.KubeconfigFor("system:serviceaccount:fabric-system:fabric-history", isLocal: isLocal);
    }

    /// <param name="ns">Null for the whole cluster.</param>
    /// <returns>The path of the user's kubeconfig, which has a client certificate.</returns>
    public static string AddUser(LabKubernetes cluster, string name, string? ns)
    {
        cluster.Kubectl(ns is null
            ? ["create", "clusterrolebinding", name, "--clusterrole=fabric-cluster-viewer", $"--user={name}"]
            : ["create", "rolebinding", name, "-n", ns, "--clusterrole=fabric-namespace-viewer", $"--group={name}-team"]);
        return cluster.KubeconfigFor(name, $"{name}-team", isLocal: true);
    }
}
