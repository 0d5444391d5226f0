using System.Text.Json.Nodes;

namespace Fabric.Cli;

/// <summary>Specs of the temporary pods in which CLI commands run probes. They use Fabric's image, so that nothing has to be downloaded.</summary>
internal static class PodSpecs
{
    /// <summary>Where a host-network pod mounts the node's root directory.</summary>
    public const string HostRoot = "/host";

    /// <summary>A pod on the pod network that meets the Pod Security standard <c>restricted</c>.</summary>
    public static JsonObject Restricted(Installation installation, string node) => Spec(installation, node, """
        {"runAsNonRoot": true, "runAsUser": 65534, "runAsGroup": 65534, "capabilities": {"drop": ["ALL"]}}
        """);

    /// <summary>A pod on the host network that can read the node's files and its firewall rules, and connect to Open vSwitch.</summary>
    public static JsonObject HostNetwork(Installation installation, string node)
    {
        var spec = Spec(installation, node, """
            {"capabilities": {"drop": ["ALL"], "add": ["NET_ADMIN", "NET_RAW", "DAC_OVERRIDE"]}, "seLinuxOptions": {"type": "spc_t"}}
            """);
        spec["hostNetwork"] = true;
        spec["dnsPolicy"] = "Default";
        spec["volumes"]!.AsArray().Add(JsonNode.Parse("""{"name": "host", "hostPath": {"path": "/"}}"""));
        spec["containers"]![0]!["volumeMounts"]!.AsArray().Add(JsonNode.Parse($$"""{"name": "host", "mountPath": "{{HostRoot}}", "readOnly": true}"""));
        return spec;
    }

    // The deadline ends the pod if the CLI is killed before it can clean up. nodeName bypasses the scheduler, so cordoned nodes are checked too.
    private static JsonObject Spec(Installation installation, string node, string security)
    {
        var spec = JsonNode.Parse($$$"""
            {
              "restartPolicy": "Never", "activeDeadlineSeconds": 1800, "terminationGracePeriodSeconds": 1,
              "automountServiceAccountToken": false, "enableServiceLinks": false, "tolerations": [{"operator": "Exists"}],
              "volumes": [{"name": "tmp", "emptyDir": {}}],
              "containers": [{
                "name": "probe", "imagePullPolicy": "IfNotPresent", "command": ["fabric", "{{{ProbeCommand.Name}}}", "--idle"],
                "volumeMounts": [{"name": "tmp", "mountPath": "/tmp"}], "securityContext": {{{security}}}
              }]
            }
            """)!.AsObject();
        spec["nodeName"] = node;
        spec["imagePullSecrets"] = new JsonArray([.. installation.PullSecrets.Select(name => new JsonObject { ["name"] = name })]);
        var container = spec["containers"]![0]!;
        container["image"] = installation.Image;
        var context = container["securityContext"]!;
        (context["allowPrivilegeEscalation"], context["readOnlyRootFilesystem"]) = (false, true);
        context["seccompProfile"] = new JsonObject { ["type"] = "RuntimeDefault" };
        return spec;
    }
}
