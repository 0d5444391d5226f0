using System.Text.Json.Nodes;

namespace Fabric.EndToEnd;

/// <summary>
/// Calls the plugins of a NetworkAttachmentDefinition as Multus 4 and the CNI project's libcni do: from the definition's text, a pod's selection and the
/// runtime's CNI_ARGS to each plugin's standard input.
/// </summary>
/// <param name="definition">The NetworkAttachmentDefinition's name.</param>
/// <param name="config">Its <c>spec.config</c>.</param>
/// <param name="ifName">The interface that the pod's annotation names, or the next of <c>net1</c>, <c>net2</c> and so on.</param>
public sealed class MultusDelegate(Pod pod, string definition, string config, string ifName)
{
    private const string OtherPlugins = "/usr/lib/cni";

    private JsonNode? _cached;

    /// <summary>What the pod's annotation <c>k8s.v1.cni.cncf.io/networks</c> selects besides the name, as the text of a JSON object.</summary>
    public string Selection { get; init; } = "{}";

    /// <summary>Calls every plugin, each with the result of the one before. Stops at the first failure.</summary>
    public async Task<CniRun> AddAsync()
    {
        _cached = null;
        CniRun? run = null;
        foreach (var plugin in Plugins())
        {
            run = await RunAsync("ADD", plugin, _cached);
            if (!run.Succeeded)
                return run;
            _cached = run.Json;
        }
        return run!;
    }

    public async Task<CniRun> CheckAsync()
    {
        CniRun? run = null;
        foreach (var plugin in Plugins())
        {
            run = await RunAsync("CHECK", plugin, _cached);
            if (!run.Succeeded)
                return run;
        }
        return run!;
    }

    /// <summary>Calls the plugins in the opposite order, with the result of the ADD that is cached since.</summary>
    public async Task<CniRun> DelAsync()
    {
        CniRun? run = null;
        foreach (var plugin in Plugins().Reverse())
        {
            run = await RunAsync("DEL", plugin, Version() is "0.3.0" or "0.3.1" ? null : _cached);
            if (!run.Succeeded)
                return run;
        }
        return run!;
    }

    private string Version() => JsonNode.Parse(config)!["cniVersion"]!.GetValue<string>();

    /// <summary>A list of plugins, or the only one of a single configuration.</summary>
    private IEnumerable<JsonObject> Plugins()
    {
        var whole = JsonNode.Parse(config)!.AsObject();
        var name = whole["name"]?.GetValue<string>() is { Length: > 0 } given ? given : definition;
        foreach (var plugin in whole["plugins"]?.AsArray().Select(p => p!.DeepClone().AsObject()) ?? [whole])
        {
            plugin["name"] = name;
            plugin["cniVersion"] = Version();
            if (Wanted()["cni-args"] is { } cniArgs)
                plugin["args"] = new JsonObject { ["cni"] = cniArgs.DeepClone() };
            var runtime = new JsonObject();
            foreach (var (capability, value) in Capabilities())
            {
                if (plugin["capabilities"]?[capability]?.GetValue<bool>() == true)
                    runtime[capability] = value?.DeepClone();
            }
            if (runtime.Count > 0)
                plugin["runtimeConfig"] = runtime;
            yield return plugin;
        }
    }

    private JsonObject Wanted() => JsonNode.Parse(Selection)!.AsObject();

    private IEnumerable<(string Capability, JsonNode? Value)> Capabilities() =>
        from member in Wanted()
        where member.Key is "ips" or "mac" or "portMappings" or "bandwidth" or "deviceID" or "infiniband-guid"
        select (member.Key == "infiniband-guid" ? "infinibandGUID" : member.Key, member.Value);

    private Task<CniRun> RunAsync(string command, JsonObject plugin, JsonNode? previous)
    {
        if (previous is not null)
            plugin["prevResult"] = previous.DeepClone();
        var type = plugin["type"]!.GetValue<string>();
        var isFabrics = type is "fabric-cni" or "ovs";
        Skip.If(!isFabrics && !File.Exists(Path.Combine(OtherPlugins, type)), $"the reference plugin {type} is not installed");
        // Only because each of a lab's agents has a socket of its own.
        if (isFabrics)
            plugin["agentSocket"] = pod.Node.CniSocket;
        var call = pod.Call(command);
        return (call with
        {
            IfName = ifName,
            Args = $"{ArgsOf(call.Args)}{(command == "ADD" ? Deprecated() : "")}",
            Stdin = plugin.ToJsonString(),
            Program = isFabrics ? Shipped.Plugin : Path.Combine(OtherPlugins, type),
            HostNetns = isFabrics ? null : pod.Node.Namespace.NetnsPath,
        }).RunAsync();
    }

    /// <summary>Multus writes the pod's arguments itself, and then appends those that it got, so that most of them are there twice.</summary>
    private static string ArgsOf(string given)
    {
        var values = given.Split(';').Select(a => a.Split('=', 2)).ToDictionary(a => a[0], a => a[1], StringComparer.Ordinal);
        return $"IgnoreUnknown=true;K8S_POD_NAMESPACE={values["K8S_POD_NAMESPACE"]};K8S_POD_NAME={values["K8S_POD_NAME"]};K8S_POD_INFRA_CONTAINER_ID=;"
            + $"K8S_POD_UID={values["K8S_POD_UID"]};{given}";
    }

    /// <summary>Address and MAC as they were passed before there were capabilities.</summary>
    private string Deprecated()
    {
        var wanted = Wanted();
        return (wanted["mac"] is { } mac ? $";MAC={mac}" : "")
            + (wanted["ips"] is JsonArray ips ? $";IP={string.Join(',', ips.Select(i => i!.GetValue<string>()))}" : "");
    }
}
