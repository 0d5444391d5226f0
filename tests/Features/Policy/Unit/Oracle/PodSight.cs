using System.Net;
using System.Text.Json.Nodes;

namespace Fabric.Policy.Tests.Oracle;

/// <summary>A pod's interface, as policies see it.</summary>
/// <param name="Attachment">The NetworkAttachmentDefinition that it was made by, as <c>namespace/name</c>; null: the pod's own, on the default network.</param>
/// <param name="Network">The virtual network; null: the default one.</param>
internal sealed record PodInterface(JsonObject Pod, string? Attachment, string? Network, IPAddress Address);

/// <summary>What policies see of the pods: who has an address, and which port a name means.</summary>
internal static class PodSight
{
    private const string NetworkStatus = "k8s.v1.cni.cncf.io/network-status";

    /// <summary>The interface that has an address now; null: nobody's, or that of something that is no pod to policies.</summary>
    public static PodInterface? InterfaceAt(this ApiObjects cluster, IPAddress address, string? network) =>
        cluster.Interfaces.SingleOrDefault(i => i.Network == network && i.Address.Equals(address));

    /// <summary>An object that is being deleted may stay for long, and its address be another pod's by then.</summary>
    public static IEnumerable<PodInterface> InterfacesOf(ApiObjects cluster)
    {
        var named = cluster.Of("Pod").Where(IsOnNetwork).SelectMany(pod =>
            pod["status"].Items("podIPs").Select(ip => new PodInterface(pod, null, null, IPAddress.Parse(ip.Text("ip")!)))
                .Concat(FurtherInterfaces(cluster, pod))).ToList();
        return named.Where(i => !IsLeaving(i.Pod)
            || !named.Exists(other => !IsLeaving(other.Pod) && other.Network == i.Network && other.Address.Equals(i.Address)));
    }

    public static bool IsLeaving(JsonNode pod) => pod["metadata"]?["deletionTimestamp"] is not null;

    /// <summary>
    /// A pod on the host's network has its node's addresses, and none of its own. One that has ended still shows its last address, which may be
    /// another pod's by now.
    /// </summary>
    private static bool IsOnNetwork(JsonObject pod) =>
        pod["spec"]!["hostNetwork"]?.GetValue<bool>() != true && pod["status"].Text("phase") is not ("Succeeded" or "Failed");

    private static IEnumerable<PodInterface> FurtherInterfaces(ApiObjects cluster, JsonObject pod) =>
        from made in pod.Annotation(NetworkStatus) is { } text ? JsonNode.Parse(text)!.AsArray() : []
        where made!["default"]?.GetValue<bool>() != true
        from attachment in cluster.Of("NetworkAttachmentDefinition")
        where $"{attachment.Namespace()}/{attachment.Name()}" == made.Text("name")
        from ip in made.Items("ips")
        select new PodInterface(pod, made.Text("name"), NetworkOf(attachment), IPAddress.Parse(ip.GetValue<string>()));

    public static string NetworkOf(JsonNode attachment) => JsonNode.Parse(attachment["spec"].Text("config")!).Text("network")!;

    /// <summary>Whether the pod has a container port of this name that is the connection's port. Without a protocol, the port's own counts.</summary>
    public static bool HasNamedPort(JsonNode? pod, string name, string? protocol, Connection connection) =>
        ContainersOf(pod).SelectMany(container => container.Items("ports")).Any(port =>
            port.Text("name") == name
            && (protocol ?? connection.Protocol) == connection.Protocol
            && (port.Text("protocol") ?? "TCP") == connection.Protocol
            && port["containerPort"]!.GetValue<int>() == connection.Port);

    /// <summary>The containers that run as long as the pod; a sidecar is an init container that is always restarted.</summary>
    public static IEnumerable<JsonNode> ContainersOf(JsonNode? pod) =>
        (pod?["spec"]).Items("containers").Concat((pod?["spec"]).Items("initContainers").Where(c => c.Text("restartPolicy") == "Always"));
}
