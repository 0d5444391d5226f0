using System.Collections.Immutable;
using System.Diagnostics;
using System.Security.Cryptography;
using System.Text.Json.Nodes;
using Fabric.CommandLine;
using Fabric.CommandLine.Checks;
using Fabric.CommandLine.Output;
using Fabric.CommandLine.Sources;
using Fabric.Kubernetes;
using Fabric.Messages;

namespace Fabric.Cli;

/// <summary>A pod that a command has started.</summary>
/// <param name="Fault">Why it does not run; null if it does.</param>
internal sealed record TemporaryPod(string Namespace, string Name, ImmutableArray<IpAddress> Addresses, string? Fault)
{
    /// <summary>kubectl's arguments to run a command in it.</summary>
    public string[] ExecArgs(params IEnumerable<string> command) => ["exec", "-i", "-n", Namespace, Name, "--", .. command];
}

/// <summary>The objects that one run of a command creates in one namespace. Disposing deletes them, also after Ctrl-C.</summary>
internal sealed class TemporaryObjects : IAsyncDisposable
{
    public const string RunLabel = "fabric.cni.dev/check", RoleLabel = "fabric.cni.dev/role";

    private static readonly TimeSpan s_pollInterval = TimeSpan.FromMilliseconds(500);

    /// <summary>The kubelet retries after these errors, but they rarely resolve without intervention.</summary>
    private static readonly string[] s_fatalWaitingReasons =
        ["ErrImagePull", "ImagePullBackOff", "InvalidImageName", "CreateContainerConfigError", "CreateContainerError"];

    private readonly string _runName = $"{CheckObjects.Prefix}{RandomNumberGenerator.GetHexString(6, lowercase: true)}";
    private readonly Kubectl _kubectl;
    private readonly Installation _installation;
    private readonly string? _podSecurity;
    private readonly CancellationToken _interrupted;
    private bool _needsCleanup;

    /// <param name="podSecurity">The Pod Security level for a new namespace; null to use Fabric's own namespace.</param>
    private TemporaryObjects(Kubectl kubectl, Installation installation, string? podSecurity, CancellationToken interrupted) =>
        (_kubectl, _installation, _podSecurity, _interrupted) = (kubectl, installation, podSecurity, interrupted);

    public string Namespace => _podSecurity is null ? AgentPods.Namespace : _runName;

    /// <summary>An instance for <see cref="PodSpecs.Restricted"/> pods, in a new namespace.</summary>
    public static TemporaryObjects Restricted(Kubectl kubectl, Installation installation, CancellationToken interrupted) =>
        new(kubectl, installation, "restricted", interrupted);

    /// <summary>An instance for <see cref="PodSpecs.HostNetwork"/> pods. If Fabric is installed, it uses Fabric's namespace, which admits them.</summary>
    public static TemporaryObjects Privileged(Kubectl kubectl, Installation installation, CancellationToken interrupted) =>
        new(kubectl, installation, installation.IsInstalled ? null : "privileged", interrupted);

    public JsonObject NewManifest(string apiVersion, string kind, string name, JsonNode? spec = null, string role = "")
    {
        var manifest = new JsonObject
        {
            ["apiVersion"] = apiVersion,
            ["kind"] = kind,
            ["metadata"] = new JsonObject
            {
                ["name"] = name, ["namespace"] = Namespace, ["labels"] = new JsonObject { [RunLabel] = _runName, [RoleLabel] = role },
            },
        };
        if (spec is not null)
            manifest["spec"] = spec;
        return manifest;
    }

    /// <summary>Creates other objects and then pods, and waits until each pod runs or can't. Call it once.</summary>
    /// <returns>The pods in the order given.</returns>
    /// <exception cref="CommandException">The API server refuses an object.</exception>
    public async Task<TemporaryPod[]> StartAsync(IEnumerable<JsonObject> otherObjects, IReadOnlyList<(string Role, JsonObject Spec)> pods, TimeSpan timeout)
    {
        string[] names = [.. pods.Select((pod, i) => $"{_runName}-{pod.Role}-{i}")];
        foreach (var (_, spec) in pods)
            spec["serviceAccountName"] = _runName;
        // The pods get their own service account, because a new namespace gets its default one only after a while.
        var items = new JsonArray(
            [.. await BuildNamespaceObjectsAsync(), NewManifest("v1", "ServiceAccount", _runName), .. otherObjects,
                .. pods.Select((pod, i) => NewManifest("v1", "Pod", names[i], pod.Spec, pod.Role))]);
        _needsCleanup = true;
        await _kubectl.ReadAsync(["create", "--validate=false", "-f", "-"], _interrupted,
            new JsonObject { ["apiVersion"] = "v1", ["kind"] = "List", ["items"] = items }.ToJsonString());
        var began = Stopwatch.GetTimestamp();
        while (true)
        {
            await Task.Delay(s_pollInterval, _interrupted);
            var list = JsonNode.Parse(await _kubectl.ReadAsync(["get", "pods", "-n", Namespace, "-l", $"{RunLabel}={_runName}", "-o", "json"], _interrupted))!;
            var statuses = list["items"]!.AsArray().ToDictionary(pod => (string)pod!["metadata"]!["name"]!, pod => pod!["status"]);
            var observed = names.Select(name => ParsePodStatus(name, statuses.GetValueOrDefault(name))).ToList();
            if (!observed.Contains(null) || Stopwatch.GetElapsedTime(began) > timeout)
                return await Task.WhenAll(observed.Select(async (pod, i) =>
                    pod ?? await DiagnoseTimeoutAsync(names[i], (string)pods[i].Spec["nodeName"]!, timeout)));
        }
    }

    public async ValueTask DisposeAsync()
    {
        if (!_needsCleanup)
            return;
        string[] objects = _podSecurity is null ? ["pods,serviceaccounts", "-n", Namespace, "-l", $"{RunLabel}={_runName}"] : ["namespace", Namespace];
        // The cluster finishes the deletion by itself, and a node that is down would keep this command waiting.
        if (await _kubectl.TryRunAsync(["delete", .. objects, "--ignore-not-found", "--wait=false"], CancellationToken.None) is (not 0, _, var error))
        {
            ProgressLine.WriteMessage($"fabric: the temporary objects could not be deleted: {error}");
            ProgressLine.WriteMessage($"Run: kubectl delete {string.Join(' ', objects)}");
        }
    }

    /// <summary>A new namespace, with copies of the Secrets that the image needs.</summary>
    private async Task<List<JsonObject>> BuildNamespaceObjectsAsync()
    {
        if (_podSecurity is null)
            return [];
        List<JsonObject> objects = [NewManifest("v1", "Namespace", Namespace)];
        objects[0]["metadata"]!["labels"]!["pod-security.kubernetes.io/enforce"] = _podSecurity;
        foreach (var name in _installation.PullSecrets)
        {
            if (await _kubectl.TryRunAsync(["get", "-n", AgentPods.Namespace, "-o", "json", "--", $"secret/{name}"], _interrupted) is not (0, var json, _))
                continue;
            var (secret, copy) = (JsonNode.Parse(json)!, NewManifest("v1", "Secret", name));
            (copy["type"], copy["data"]) = (secret["type"]?.DeepClone(), secret["data"]?.DeepClone());
            objects.Add(copy);
        }
        return objects;
    }

    /// <returns>Null while it is starting.</returns>
    private TemporaryPod? ParsePodStatus(string name, JsonNode? status)
    {
        var state = status?["containerStatuses"]?[0]?["state"];
        if ((string?)status?["phase"] == "Running" && status["podIPs"] is JsonArray addresses)
            return new TemporaryPod(Namespace, name, [.. addresses.Select(a => IpAddress.Parse((string)a!["ip"]!))], null);
        var fault = status is null ? "it was deleted"
            : state?["terminated"] is { } end ? $"{_installation.Image} ended with exit code {end["exitCode"]}; it may be a release without fabric check"
            : (string?)status["phase"] == "Failed" ? $"{status["reason"]}: {status["message"]}"
            : state?["waiting"] is { } waiting && s_fatalWaitingReasons.Contains((string?)waiting["reason"]) ? $"{waiting["reason"]}: {waiting["message"]}"
            : null;
        return fault is null ? null : new TemporaryPod(Namespace, name, [], fault);
    }

    private async Task<TemporaryPod> DiagnoseTimeoutAsync(string name, string node, TimeSpan timeout)
    {
        var api = new KubectlReader(_kubectl);
        var nodes = await api.ListAsync(NodeObject.Resource, new ObjectQuery(FieldSelector: $"metadata.name={node}"), 0, null, null, _interrupted);
        var ready = nodes.Items.SelectMany(found => found.Status?.Conditions ?? []).FirstOrDefault(c => c.Type == "Ready");
        var (_, warning, _) = await _kubectl.TryRunAsync(
            ["get", "events", "-n", Namespace, "--field-selector", $"involvedObject.name={name},type=Warning", "-o", "jsonpath={.items[-1:].message}"],
                _interrupted);
        string?[] causes = [ready?.Status == "True" ? null : $"the Node is NotReady: {ready?.Message}", warning.Length > 0 ? warning.Split('\n')[0] : null];
        return new TemporaryPod(Namespace, name, [], $"it did not start within {timeout.TotalSeconds:0} s: "
            + string.Join("; ", causes.OfType<string>().DefaultIfEmpty("its kubelet reports no cause")));
    }
}
