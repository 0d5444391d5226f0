using System.Collections.Immutable;
using System.Net;
using System.Text.Json;
using Fabric.Agent.CniSpec;
using Fabric.Messages;

namespace Fabric.Compatibility.Agent;

/// <summary>A configuration of the Linen plugin. Its keys are under <c>runtimeConfig.ovs</c>, or next to <c>type</c>.</summary>
/// <param name="OvsBridge">The Open vSwitch bridge that connects the nodes.</param>
/// <param name="LinuxBridge">The pods' bridge, created by the <c>bridge</c> plugin earlier in the plugin chain.</param>
/// <param name="Controller">The address of an OpenFlow controller for Open vSwitch; null if there is none.</param>
public sealed record LinenConfiguration(
    InterfaceName OvsBridge, InterfaceName LinuxBridge, ImmutableArray<IpAddress> Vteps, string? Controller)
{
    public const string Type = "linen";

    private const string NestedPrefix = "runtimeConfig.ovs.";

    /// <param name="fabricBridge">Fabric's own bridge, which no other plugin may use.</param>
    public static (LinenConfiguration? Configuration, CniError? Error) Read(CniRequest request, string fabricBridge)
    {
        using var document = JsonDocument.Parse(request.Configuration.Raw);
        try
        {
            return (Read(document.RootElement, request.Configuration.PrevResult, fabricBridge), null);
        }
        catch (CniJsonException e)
        {
            return (null, CniErrors.InvalidConfiguration(e.Key, e.Value, e.Rule, request.Correlation));
        }
    }

    private static LinenConfiguration Read(JsonElement json, CniResult? previous, string fabricBridge)
    {
        var nested = CniJson.Object(json, "runtimeConfig") is { } runtime ? CniJson.Object(runtime, "ovs", "runtimeConfig.") : null;
        if (Find("isMaster", out var path) is { } master && master.ValueKind is not (JsonValueKind.True or JsonValueKind.False))
            throw CniJson.Invalid(path + "isMaster", master, "true or false");
        var bridge = new InterfaceName("br0");
        if (Find("ovsBridge", out path) is { } name && CniJson.Text(name, path + "ovsBridge").Length > 0
            && (!InterfaceName.TryParse(name.GetString(), null, out bridge) || bridge.Value == fabricBridge))
            throw CniJson.Invalid(path + "ovsBridge", name, $"the name of an Open vSwitch bridge, at most 15 characters, and not Fabric's own {fabricBridge}");
        var vteps = ImmutableArray<IpAddress>.Empty;
        if (Find("vtepIPs", out path) is { } list)
        {
            if (list.ValueKind != JsonValueKind.Array)
                throw CniJson.Invalid(path + "vtepIPs", list, "a list of IP addresses");
            vteps = [.. list.EnumerateArray().Select(item => IpAddress.TryParse(CniJson.Text(item, path + "vtepIPs"), null, out var ip)
                ? ip : throw CniJson.Invalid(path + "vtepIPs", item, "the other nodes' IP addresses, without a prefix length"))];
        }
        string? controller = null;
        if (Find("controller", out path) is { } target && CniJson.Text(target, path + "controller") is { Length: > 0 } text)
        {
            controller = IPEndPoint.TryParse(text, out var endpoint) && endpoint.Port > 0
                ? $"tcp:{endpoint}" : throw CniJson.Invalid(path + "controller", target, "ADDRESS:PORT of an OpenFlow controller, or absent");
        }
        return new LinenConfiguration(bridge, LinuxBridgeOf(previous), vteps, controller);

        JsonElement? Find(string key, out string path)
        {
            path = NestedPrefix;
            if (nested is { } inner && CniJson.Member(inner, key) is { } member)
                return member;
            path = "";
            return CniJson.Member(json, key);
        }
    }

    private static InterfaceName LinuxBridgeOf(CniResult? previous)
    {
        const string Rule = "the result of the plugin \"bridge\": put linen after it in the list of plugins";
        if (previous is null)
            throw new CniJsonException("prevResult", null, Rule);
        return previous.Interfaces.FirstOrDefault(i => i.Sandbox.Length == 0) is { } first && InterfaceName.TryParse(first.Name, null, out var name)
            ? name : throw new CniJsonException("prevResult.interfaces", "without an interface of the node", Rule);
    }
}
