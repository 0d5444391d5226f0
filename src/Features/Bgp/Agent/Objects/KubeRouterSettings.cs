using System.Collections.Immutable;
using Fabric.Kubernetes;
using Fabric.Messages;
using YamlDotNet.RepresentationModel;
using static Fabric.Bgp.Agent.BgpFields;

namespace Fabric.Bgp.Agent;

/// <summary>The BGP settings from kube-router's annotations on a Node.</summary>
/// <param name="Asn">Replaces the local AS of every peer.</param>
internal sealed record KubeRouterSettings(uint? Asn, ImmutableArray<BgpNeighbor> Neighbors, ImmutableArray<string> Communities, ImmutableArray<uint> Prepend)
{
    /// <summary>The name shown for these annotations in place of a BGPAdvertisement's name.</summary>
    public const string Name = "kube-router";

    private const string Prefix = "kube-router.io/";

    /// <summary>kube-router's default for <c>--cluster-asn</c>.</summary>
    private const uint DefaultAsn = 64_512;

    private const int MaxPeersBytes = 16 * 1024;

    /// <summary>Whether a Service's annotation turns the advertisement of an address on or off; null without one.</summary>
    public static bool? IsAdvertised(ObjectMeta service, BgpRouteKind kind) =>
        service.Annotations?.GetValueOrDefault($"{Prefix}service.advertise.{EnumNames.Of(kind)}") is { } text
        && bool.TryParse(text, out var isOn) ? isOn : null;

    /// <param name="faults">Receives a sentence for each annotation that is invalid, and so ignored.</param>
    public static KubeRouterSettings Of(ObjectMeta node, ICollection<string> faults)
    {
        var asn = ReadOrDefault(() => Text("node.asn") is { } text ? BgpFields.Asn($"{Prefix}node.asn", text) : (uint?)null, null);
        return new KubeRouterSettings(asn,
            ReadOrDefault(() => [.. (Text("peers") is { } yaml ? ParsePeers(yaml) : ListedPeers()).Select(peer => NeighborOf(peer, asn ?? DefaultAsn))],
                ImmutableArray<BgpNeighbor>.Empty),
            ReadOrDefault(() => BgpFields.Communities($"{Prefix}node.bgp.communities", List("node.bgp.communities")), []),
            ReadOrDefault(() =>
                Text("path-prepend.as") is not { } text ? [] : ImmutableArray.CreateRange(Enumerable.Repeat(BgpFields.Asn($"{Prefix}path-prepend.as", text),
                (int)Number($"{Prefix}path-prepend.repeat-n", Text("path-prepend.repeat-n") ?? "", 0, BgpAdvertisementReader.MaxPrepend))), []));

        string? Text(string name) => node.Annotations?.GetValueOrDefault(Prefix + name)?.Trim() is { Length: > 0 } text ? text : null;

        string[] List(string name) => Text(name)?.Split(',', StringSplitOptions.TrimEntries) ?? [];

        // Without the annotation peers, kube-router has one comma-separated annotation for each field: peer.ips, peer.asns and so on.
        IEnumerable<Func<string, (string Field, string? Text)>> ListedPeers() => List("peer.ips").Select((_, i) => (Func<string, (string, string?)>)(key =>
        {
            var name = key switch { "remoteip" => "peer.ips", "remoteasn" => "peer.asns", _ => $"peer.{key}s" };
            return ($"{Prefix}{name}[{i}]", List(name).ElementAtOrDefault(i));
        }));

        T ReadOrDefault<T>(Func<T> read, T fallback)
        {
            try
            {
                return read();
            }
            catch (FormatException e)
            {
                faults.Add($"an annotation of this Node is ignored: {e.Message}");
                return fallback;
            }
        }
    }

    private static List<Func<string, (string Field, string? Text)>> ParsePeers(string yaml)
    {
        const string Field = $"{Prefix}peers";
        if (yaml.Length > MaxPeersBytes)
            throw new FormatException($"{Field} must be a flat YAML list of at most {MaxPeersBytes} bytes");
        return Load(yaml) is [{ RootNode: YamlSequenceNode list }] && list.All(item => item is YamlMappingNode)
            ? [.. list.Cast<YamlMappingNode>().Select((peer, i) => (Func<string, (string, string?)>)(key => ($"{Field}[{i}].{key}",
                peer.Children.TryGetValue(key, out var value)
                    ? (value as YamlScalarNode ?? throw new FormatException($"{Field} must be a flat YAML list")).Value : null)))]
            : throw new FormatException($"{Field} must be a flat YAML list of peers, each with remoteip and remoteasn");
    }

    private static IList<YamlDocument> Load(string yaml)
    {
        try
        {
            return YamlInput.Load(yaml);
        }
        catch (FormatException)
        {
            // The parser's message may quote a password.
            throw new FormatException($"{Prefix}peers is not valid YAML, or not a flat YAML list");
        }
    }

    /// <param name="peer">Looks up one of the peer's keys, and returns the field's name for messages and its value.</param>
    private static BgpNeighbor NeighborOf(Func<string, (string Field, string? Text)> peer, uint localAsn)
    {
        var (ip, asn, port, source, password) = (peer("remoteip"), peer("remoteasn"), peer("port"), peer("localip"), peer("password"));
        var address = Address(ip.Field, ip.Text ?? "");
        return new BgpNeighbor($"{Name}/{address}", address, null, BgpFields.Asn(asn.Field, asn.Text ?? ""), localAsn)
        {
            Families = [address.IsV6],
            Port = port.Text is { Length: > 0 } ? Number(port.Field, port.Text, 1, ushort.MaxValue) : BgpNeighbor.DefaultPort,
            Source = source.Text is { Length: > 0 } ? Address(source.Field, source.Text) : null,
            Password = password.Text is not { Length: > 0 } ? null : System.Buffers.Text.Base64.IsValid(password.Text)
                ? Password(password.Field, Convert.FromBase64String(password.Text)) : throw new FormatException($"{password.Field} must be base64"),
        };
    }
}
