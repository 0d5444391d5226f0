using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Nodes;
using Fabric.CommandLine;
using Fabric.CommandLine.Checks;
using Fabric.CommandLine.Sources;
using Fabric.Kubernetes;
using Fabric.Messages;

namespace Fabric.Cli;

/// <summary>Fabric's image and options in a cluster: as it is installed, or as Helm values would install it.</summary>
/// <param name="Image">Null if no installation, values file or option specifies it.</param>
/// <param name="Options">The agent's options, by name.</param>
internal sealed record Installation(string? Image, ImmutableArray<string> PullSecrets, ImmutableSortedDictionary<string, string> Options)
{
    /// <summary>The chart's defaults, as far as checks depend on them.</summary>
    private static readonly Installation s_chartDefaults =
        new(null, [], ClusterCidrDetector.Options.ToImmutableSortedDictionary(name => name, _ => ClusterCidrDetector.Auto)
        .Add("cluster-store", "kubernetes:").Add("kubernetes", "in-cluster").Add("metrics-address", ":9441"));

    public bool IsInstalled { get; private init; }

    public AgentResources Resources { get; private init; } = new(SizingChecks.Sizes[0].Millicores / 1000m, SizingChecks.Sizes[0].MemoryMiB << 20, null);

    public bool HasOvsPods { get; private init; }

    /// <summary>False if it is installed from the manifests.</summary>
    public bool UsesHelm { get; private init; } = true;

    /// <summary>The API server's own address; null if the agents use its ClusterIP.</summary>
    public ApiServerAddress? ApiServer { get; private init; }

    /// <summary>The number of outdated pods in each DaemonSet with the OnDelete update strategy.</summary>
    public ImmutableArray<KeyValuePair<string, int>> OutdatedPods { get; private init; } = [];

    /// <summary>Reads the installation from the cluster. Returns the chart's defaults if Fabric is not installed.</summary>
    public static async Task<Installation> ReadAsync(Kubectl kubectl, CancellationToken cancellationToken)
    {
        string[] names =
        [
            "daemonset/fabric-node", "daemonset/fabric-ovs", .. InstalledFeatures.Of<IClusterObjects>().SelectMany(f => f.DaemonSets, (_, name) => $"daemonset/{name}"),
            "configmap/fabric-node", "configmap/fabric-api-server",
        ];
        var found = await kubectl.ReadAsync(["get", "-n", AgentPods.Namespace, .. names, "--ignore-not-found", "-o", "json"], cancellationToken);
        var objects = found.Length == 0 ? [] : JsonNode.Parse(found)!["items"]!.AsArray().ToDictionary(o => $"{o!["kind"]}/{o["metadata"]!["name"]}");
        var apiServer = ApiServerOf(objects.GetValueOrDefault("ConfigMap/fabric-api-server")?["data"], null, defaultPort: "443");
        if (objects.GetValueOrDefault("DaemonSet/fabric-node")?["spec"]!["template"]!["spec"] is not { } pod)
            return s_chartDefaults with { ApiServer = apiServer };
        var agent = pod["containers"]!.AsArray().FirstOrDefault(c => (string?)c!["name"] == "fabric-node") ?? pod["containers"]![0]!;
        var options = Merge(ImmutableSortedDictionary<string, string>.Empty,
            ParseYaml("the ConfigMap fabric-node", (string?)objects.GetValueOrDefault("ConfigMap/fabric-node")?["data"]?["fabric.yaml"] ?? ""));
        foreach (var variable in agent["env"]?.AsArray() ?? [])
        {
            if ((string)variable!["name"]! is var name and not "FABRIC_CONFIG" && name.StartsWith("FABRIC_", StringComparison.Ordinal)
                && variable["value"] is { } value)
                options = options.SetItem(name["FABRIC_".Length..].ToLowerInvariant().Replace('_', '-'), (string)value!);
        }
        return new Installation((string)agent["image"]!, NamesIn(pod["imagePullSecrets"]), options)
        {
            IsInstalled = true, HasOvsPods = objects.ContainsKey("DaemonSet/fabric-ovs"), ApiServer = apiServer,
            Resources = new AgentResources(0, 0, null).WithOverrides(agent["resources"]),
            UsesHelm = (string?)objects["DaemonSet/fabric-node"]!["metadata"]!["labels"]?["app.kubernetes.io/managed-by"] == "Helm",
            OutdatedPods =
            [
                .. from set in objects.Values
                   where (string?)set!["spec"]?["updateStrategy"]?["type"] == "OnDelete"
                   let count = ((int?)set["status"]?["currentNumberScheduled"] ?? 0) - ((int?)set["status"]?["updatedNumberScheduled"] ?? 0)
                   where count > 0
                   select KeyValuePair.Create((string)set["metadata"]!["name"]!, count),
            ],
        };
    }

    /// <summary>Applies a values file of the chart.</summary>
    /// <exception cref="CommandException">It can't be read.</exception>
    public Installation WithValues(string file)
    {
        try
        {
            var values = ParseYaml(file, YamlInput.ReadFile(file));
            return this with
            {
                Image = values?["image"] is { } image ? ImageOf(image) : Image,
                PullSecrets = values?["imagePullSecrets"] is { } secrets ? NamesIn(secrets) : PullSecrets,
                Options = Merge(Options, values?["options"]),
                Resources = Resources.WithOverrides(values?["agent"]?["resources"]),
                HasOvsPods = (bool?)values?["ovs"]?["enabled"] ?? HasOvsPods,
                ApiServer = ApiServerOf(values?["apiServer"], ApiServer, defaultPort: "6443"),
            };
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or FormatException)
        {
            throw new CommandException(ExitCode.Usage, $"-f {file}: {e.Message}", e);
        }
        catch (InvalidOperationException e)
        {
            throw new CommandException(ExitCode.Usage,
                $"-f {file}: image, imagePullSecrets, options, agent, apiServer or ovs has the wrong type; see helm show values", e);
        }
    }

    /// <summary>The options as the agent's configuration file.</summary>
    public string ConfigurationFor(string node) =>
        new JsonObject(Options.SetItem("node-name", node).Select(o => KeyValuePair.Create(o.Key, (JsonNode?)o.Value))).ToJsonString();

    /// <summary>Applies the chart's <c>image</c> values to the current image. They may set just a part, such as the tag.</summary>
    private string ImageOf(JsonNode image)
    {
        var current = Image ?? "fabric:dev";
        var end = current.IndexOfAny([':', '@'], current.LastIndexOf('/') + 1) is >= 0 and var at ? at : current.Length;
        var repository = image["repository"]?.ToString() ?? current[..end];
        return image["digest"]?.ToString() is { Length: > 0 } digest ? $"{repository}@{digest}"
            : image["tag"] is { } tag ? $"{repository}:{tag}"
            : repository + current[end..];
    }

    private static ApiServerAddress? ApiServerOf(JsonNode? changes, ApiServerAddress? before, string defaultPort) =>
        (changes?["host"]?.ToString().Trim().Trim('[', ']') ?? before?.Host) is { Length: > 0 } host
            ? new ApiServerAddress(host, changes?["port"]?.ToString().Trim() ?? before?.Port ?? defaultPort) : null;

    private static ImmutableArray<string> NamesIn(JsonNode? references) => [.. (references?.AsArray() ?? []).Select(r => (string?)r?["name"]).OfType<string>()];

    /// <summary>Applies changes to the options. As in Helm, null removes an option.</summary>
    private static ImmutableSortedDictionary<string, string> Merge(ImmutableSortedDictionary<string, string> options, JsonNode? changes) =>
        (changes?.AsObject() ?? [])
            .Aggregate(options, (all, option) => option.Value is null ? all.Remove(option.Key) : all.SetItem(option.Key, option.Value.GetValueKind() switch
        {
            JsonValueKind.True => "on",
            JsonValueKind.False => "off",
            JsonValueKind.Array => string.Join(',', option.Value.AsArray()),
            _ => option.Value.ToString(),
        }));

    private static JsonObject? ParseYaml(string source, string text)
    {
        try
        {
            return YamlObjects.Read(text).Select(document => JsonObject.Create(document.Object)).FirstOrDefault();
        }
        catch (FormatException e)
        {
            throw new CommandException(ExitCode.Usage, $"{source}, {e.Message}", e);
        }
    }
}
