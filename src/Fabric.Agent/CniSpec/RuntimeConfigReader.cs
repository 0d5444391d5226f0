using System.Collections.Immutable;
using System.Text.Json;
using Fabric.Messages;

namespace Fabric.Agent.CniSpec;

/// <summary>Reads the capabilities <c>portMappings</c> and <c>bandwidth</c> (CONVENTIONS.md of the CNI project).</summary>
/// <remarks>A runtime passes them only to a plugin whose configuration declares them, so that another plugin in the list can implement them instead.</remarks>
internal static class RuntimeConfigReader
{
    private const string Path = "runtimeConfig.";

    /// <summary>The burst that runtimes pass if none was requested: 2³¹ - 1 or 2³² - 1 bits, which is up to half a gigabyte.</summary>
    private const long NoBurst = int.MaxValue;

    /// <summary>The kernel hands over packets of up to 64 KiB, and such a packet would never pass with a smaller burst.</summary>
    private const long MinBurstBits = 64 * 1024 * 8;

    /// <param name="shapesIngress">False: another plugin limits the traffic to the pod.</param>
    /// <exception cref="CniJsonException">A value is wrong.</exception>
    public static RuntimeConfig Read(JsonElement? runtimeConfig, bool shapesIngress)
    {
        if (runtimeConfig is not { } json)
            return RuntimeConfig.None;
        var ports = ImmutableArray.CreateBuilder<HostPort>();
        foreach (var (item, i) in CniJson.Array(json, "portMappings", Path).Select((item, i) => (item, i)))
        {
            var location = FormattableString.Invariant($"{Path}portMappings[{i}]");
            var port = PortOf(item, location);
            if (ports.Contains(port))
                continue;
            if (ports.FirstOrDefault(port.Overlaps) is { } other)
                throw CniJson.Invalid(location, item, $"another host port than {other}, which is already mapped to port {other.ContainerPort}");
            ports.Add(port);
        }
        return new RuntimeConfig(ports.ToImmutable(), BandwidthOf(json, shapesIngress));
    }

    private static HostPort PortOf(JsonElement json, string location)
    {
        if (json.ValueKind != JsonValueKind.Object)
            throw CniJson.Invalid(location, json, "an object with hostPort and containerPort");
        var protocol = CniJson.String(json, "protocol", location + ".").ToLowerInvariant();
        if (protocol is not ("" or "tcp" or "udp" or "sctp"))
            throw CniJson.Invalid(location + ".protocol", json.GetProperty("protocol"), "tcp, udp or sctp");
        IpAddress? address = null;
        if (CniJson.String(json, "hostIP", location + ".") is { Length: > 0 } text)
        {
            address = IpAddress.TryParse(text, null, out var parsed)
                ? parsed
                : throw CniJson.Invalid(location + ".hostIP", json.GetProperty("hostIP"), "an IP address of the node, or absent for all of them");
        }
        return new HostPort(Number("hostPort"), Number("containerPort"), protocol.Length == 0 ? "tcp" : protocol, address);

        int Number(string name) =>
            CniJson.Int(json, name, 1, 65535, location + ".") ?? throw new CniJsonException($"{location}.{name}", null, "a port from 1 to 65535");
    }

    private static Bandwidth? BandwidthOf(JsonElement json, bool shapesIngress)
    {
        if (CniJson.Object(json, "bandwidth", Path) is not { } bandwidth)
            return null;
        var (ingress, egress) = (shapesIngress ? LimitOf(bandwidth, "ingress") : null, LimitOf(bandwidth, "egress"));
        return ingress is null && egress is null ? null : new Bandwidth(ingress, egress);
    }

    private static RateLimit? LimitOf(JsonElement json, string direction)
    {
        const string BandwidthPath = Path + "bandwidth.";
        var (rate, burst) = (Bits(direction + "Rate", 1000), Bits(direction + "Burst", 1));
        if (rate == 0)
            return burst == 0 ? null : throw new CniJsonException(BandwidthPath + direction + "Rate", null, $"given with {direction}Burst, in bits per second");
        // The default burst is a tenth of a second at the full rate.
        return new RateLimit(rate, Math.Max(burst == 0 || burst >= NoBurst ? rate / 10 : burst, MinBurstBits));

        long Bits(string name, int min)
        {
            if (CniJson.Member(json, name) is not { } member)
                return 0;
            return member.ValueKind == JsonValueKind.Number && member.TryGetInt64(out var bits) && (bits == 0 || bits >= min && bits <= MaxBits)
                ? bits
                : throw CniJson.Invalid(BandwidthPath + name, member, FormattableString.Invariant($"0, or a number of bits from {min} to {MaxBits}"));
        }
    }

    /// <summary>Open vSwitch's meters count kilobits in 32 bits (OpenFlow 1.5.1, 7.3.4.5).</summary>
    private const long MaxBits = 4_000_000_000_000;
}
