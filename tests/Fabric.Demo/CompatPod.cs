using System.Text.Json.Nodes;
using Fabric.Lab;

namespace Fabric.Demo;

/// <summary>A pod whose interfaces come from its user's own network configurations.</summary>
/// <param name="uid">The uid of its Pod object.</param>
internal sealed class CompatPod(KubernetesNode node, string name, string uid, bool ipv6 = false) : IDisposable
{
    private readonly LabNamespace _network = LabNamespace.Create("pod", ipv6);
    private readonly Stack<(string IfName, JsonObject Configuration, JsonNode Result)> _attached = [];

    public string Name => name;

    public LabNamespace Network => _network;

    /// <summary>Of the interface that was attached last.</summary>
    public IEnumerable<string> Addresses => _attached.Peek().Result["ips"]!.AsArray().Select(ip => $"{ip!["address"]}".Split('/')[0]);

    /// <summary>What CNI's ADD does for a list of plugins, or for a single one: each gets the result of the one before.</summary>
    /// <returns>The interface's first address.</returns>
    public string Attach(string ifName, string configuration)
    {
        var whole = JsonNode.Parse(configuration)!.AsObject();
        JsonNode? result = null;
        foreach (var plugin in whole["plugins"]?.AsArray().Select(p => p!.DeepClone().AsObject()) ?? [whole.DeepClone().AsObject()])
        {
            foreach (var key in (string[])["name", "cniVersion"])
                plugin[key] = whole[key]!.DeepClone();
            result = JsonNode.Parse(Call("ADD", ifName, plugin, result))!;
            _attached.Push((ifName, plugin, result));
        }
        return Addresses.First();
    }

    public string AddressOf(string device) =>
        JsonNode.Parse(_network.Ip("-json", "-4", "address", "show", "dev", device))![0]!["addr_info"]![0]!["local"]!.GetValue<string>();

    public bool Pings(string address) => _network.Pings(address);

    /// <summary>CNI's DEL, in the opposite order, as often as there is something attached.</summary>
    public void Detach()
    {
        while (_attached.TryPop(out var last))
            Call("DEL", last.IfName, last.Configuration, last.Result);
    }

    /// <summary>The interfaces that it has, <c>lo</c> included.</summary>
    public int Interfaces => JsonNode.Parse(_network.Ip("-json", "link", "show"))!.AsArray().Count;

    public void Dispose() => _network.Dispose();

    private string Call(string command, string ifName, JsonObject plugin, JsonNode? previous)
    {
        var input = plugin.DeepClone().AsObject();
        if (previous is not null)
            input["prevResult"] = previous.DeepClone();
        var type = plugin["type"]!.GetValue<string>();
        // The agent has put its own binary under the other plugins' names.
        var own = Path.Combine(node.BinDir, type);
        return node.Lab.Namespace.Run(
            [File.Exists(own) ? own : Path.Combine(Places.ReferencePlugins, type)],
            new Dictionary<string, string>
            {
                ["CNI_COMMAND"] = command, ["CNI_CONTAINERID"] = uid, ["CNI_NETNS"] = _network.NetnsPath, ["CNI_IFNAME"] = ifName,
                ["CNI_PATH"] = $"{node.BinDir}:{Places.ReferencePlugins}", ["FABRIC_CNI_SOCKET"] = node.CniSocket,
                ["CNI_ARGS"] = $"IgnoreUnknown=1;K8S_POD_NAMESPACE=default;K8S_POD_NAME={name};K8S_POD_UID={uid}",
            },
            input.ToJsonString());
    }
}
