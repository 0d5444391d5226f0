using System.Text;
using System.Text.Json.Nodes;
using Fabric.Agent.CniSpec;
using Fabric.Entities;
using Fabric.Kubernetes;
using Fabric.Messages;
using Microsoft.Extensions.Logging;

namespace Fabric.Agent.Kubernetes;

/// <summary>Records each pod's secondary interfaces in two annotations: one for ovn4nfv tools, and the standard one for all other tools.</summary>
/// <remarks>
/// Lives on the event loop. It compares the actual annotations with the desired ones, so the next agent writes any that this one could not. No ADD waits for
/// it.
/// </remarks>
/// <param name="state">The node's state, with each pod's interfaces.</param>
public sealed class InterfaceStatusWriter(IKubernetesApi api, IKnownPods pods, Func<NodeState> state, TimeProvider time, ILogger<InterfaceStatusWriter> log)
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(1);

    private readonly ApiWriteLoop _writes = new(PollInterval, time, log);

    /// <summary>Keeps the annotations up to date until cancelled.</summary>
    public Task RunAsync(CancellationToken cancellationToken) => _writes.RunAsync(() => TryWriteAsync(cancellationToken), cancellationToken);

    private async Task<bool> TryWriteAsync(CancellationToken cancellationToken)
    {
        foreach (var (pod, annotations) in PendingPatches().ToList())
        {
            // The patch fails for another pod of the same name, which has a different uid, and for a pod that Multus has updated meanwhile.
            var metadata = new JsonObject { ["uid"] = pod.Uid, ["annotations"] = annotations };
            if (annotations.ContainsKey(InterfaceAnnotations.StatusKey) && pod.ResourceVersion.Length > 0)
                metadata["resourceVersion"] = pod.ResourceVersion;
            var patch = new JsonObject { ["metadata"] = metadata };
            try
            {
                // The status subresource changes only metadata and status, so no broader permission is needed.
                await api.PatchAsync(PodObject.Resource, pod.Namespace, pod.Name, new ApiPatch.Merge(Encoding.UTF8.GetBytes(patch.ToJsonString())),
                    "status", cancellationToken);
            }
            catch (KubernetesException e) when (e.Fault is ApiFault.NotFound or ApiFault.Conflict)
            {
                // The pod was deleted, replaced or changed. The next pass checks it again.
            }
            catch (KubernetesException e)
            {
                _writes.Failed($"annotation {string.Join(", ", annotations.Select(n => n.Key))} of pod {pod.Namespace}/{pod.Name} could not be written", e);
                return false;
            }
        }
        _writes.Succeeded();
        return true;
    }

    private IEnumerable<(PodSummary Pod, JsonObject Annotations)> PendingPatches()
    {
        var ports = state().Ports;
        foreach (var secondaries in ports.Values.Where(p => p is { Stage: PortStage.Ready, Request.OwnerInterface: not null })
                     .GroupBy(p => p.Request!.Attachment with { IfName = p.Request.OwnerInterface!.Value }))
        {
            if (ports.GetValueOrDefault(secondaries.Key) is { Stage: PortStage.Ready, Request.Pod: { } pod } primary
                && pods.Find(pod.Namespace, pod.Name) is { Annotations.Interfaces: { } requested } summary && summary.IsFor(pod)
                && AnnotationsOf(requested, primary, [.. secondaries]) is { Count: > 0 } annotations)
                yield return (summary, annotations);
        }
    }

    /// <summary>The annotations that differ from their desired values.</summary>
    private static JsonObject AnnotationsOf(InterfaceAnnotations requested, PortState primary, PortState[] secondaries)
    {
        var annotations = new JsonObject();
        if (ResultText(requested, primary, secondaries) is var text && text != requested.Result)
            annotations[requested.ResultKey] = text;
        if (NetworkStatus.Of(requested.Status, primary, secondaries) is { } status)
            annotations[InterfaceAnnotations.StatusKey] = status;
        return annotations;
    }

    private static string ResultText(InterfaceAnnotations requested, PortState primary, IEnumerable<PortState> secondaries)
    {
        var list = new JsonArray([.. secondaries.Select(p => Entry(p, p.Request!.Attachment.IfName.Value, isSecondary: true))]);
        // ONAP's variant of ovn4nfv never created the pod's primary interface, so its annotation omits it.
        if (requested.Key == InterfaceAnnotations.NfnKey)
            list.Add((JsonNode)Entry(primary, "*", isSecondary: false));
        return list.ToJsonString();
    }

    private static JsonObject Entry(PortState port, string name, bool isSecondary)
    {
        var route = port.Request!.Routes.FirstOrDefault(r => r.Destination.PrefixLength == 0 && port.Ready!.SkippedRoutes?.Contains(r) != true);
        var entry = new JsonObject
        {
            ["ip_address"] = port.Addresses.Select(a => a.ToString()).FirstOrDefault() ?? "",
            ["mac_address"] = port.Request.Mac.ToString(),
            ["gateway_ip"] = (route?.Gateway ?? port.Assigned.Values.OrderBy(a => a.Address.Address).Select(a => (IpAddress?)a.Gateway).FirstOrDefault())
                ?.ToString() ?? "",
        };
        if (isSecondary)
            entry["defaultGateway"] = route is null ? "false" : "true";
        entry["interface"] = name;
        return entry;
    }
}
