using Fabric.Lab;

namespace Fabric.EndToEnd;

/// <summary>Racks whose routers run BIRD, and nodes that run FRR. Each node has a session of each family with its router, such as node1_4.</summary>
public sealed class BgpLab() : RackLab(("routing-mode", "native"), ("bgp", "frr"))
{
    private const string Password = "s3cr3t!#";

    private readonly Dictionary<EndToEndNode, LabFrr> _speakers = [];

    internal IReadOnlyList<LabBird> Routers { get; private set; } = [];

    protected override string? Missing => LabFrr.Missing;

    internal static string SessionOf(EndToEndNode node, bool isV6) => $"{node.Lab.Name}_{(isV6 ? 6 : 4)}";

    internal LabFrr SpeakerOf(EndToEndNode node) => _speakers[node];

    protected override void Prepare(EndToEndNode node)
    {
        base.Prepare(node);
        node.Options["bgp-dir"] = (_speakers[node] = Keep(new LabFrr(node.Namespace))).Folder;
    }

    protected override async Task PrepareAsync()
    {
        await base.PrepareAsync();
        Routers = [.. Racks.Select((rack, i) => Keep(new LabBird(rack.Namespace, RouterOf(i, isV6: false), ProtocolsOf(i))))];
        var peers =
            from rack in (int[])[0, 1]
            from isV6 in (bool[])[false, true]
            select $$$"""
                ---
                apiVersion: fabric.cni.dev/v1alpha1
                kind: BGPPeer
                metadata: {name: rack{{{rack}}}-v{{{(isV6 ? 6 : 4)}}} }
                spec:
                  nodeSelector: {matchLabels: {rack: r{{{rack}}} }}
                  address: '{{{RouterOf(rack, isV6)}}}'
                  peerASN: {{{RouterAsn(rack)}}}
                  localASN: {{{NodeAsn(rack)}}}
                  passwordSecret: {name: bgp}
                  {{{(rack == 0 ? "bfd: {intervalMilliseconds: 1000, multiplier: 5}" : "gracefulRestart: {}")}}}
                """;
        Server.Apply($$$"""
            apiVersion: v1
            kind: Secret
            metadata: {name: bgp, namespace: fabric-system}
            data: {password: {{{Convert.ToBase64String(System.Text.Encoding.ASCII.GetBytes(Password))}}} }
            ---
            apiVersion: fabric.cni.dev/v1alpha1
            kind: BGPAdvertisement
            metadata: {name: all}
            spec: {advertise: [PodCIDR, LoadBalancerIP, EgressIP], communities: ['65000:7']}
            ---
            apiVersion: fabric.cni.dev/v1alpha1
            kind: AddressPool
            metadata: {name: public}
            spec: {addresses: [192.0.2.0/24, '2001:db8:7::/112'], serviceSelector: {}, egressSelector: {}}
            {{{string.Join('\n', peers)}}}
            """);
    }

    private static uint RouterAsn(int rack) => 64_512 + (uint)rack;

    private static uint NodeAsn(int rack) => rack == 0 ? 65_001 : 4_200_000_002;

    private string ProtocolsOf(int rack) => string.Concat((string[])
    [
        "protocol bfd { interface \"*\" { interval 1000 ms; }; }\n",
        .. from isV6 in (bool[])[false, true]
           let far = (isV6 ? "fd00:90:0:8::" : "10.90.8.") + (2 - rack)
           select LabBird.Session($"spine_{(isV6 ? 6 : 4)}", $"local as {RouterAsn(rack)}; neighbor {far} as {RouterAsn(1 - rack)};", FamilyOf(isV6),
               "import all; export where source = RTS_BGP;"),
        .. from node in Nodes
           where RackOf(node) == rack
           from isV6 in (bool[])[false, true]
           select LabBird.Session(SessionOf(node, isV6),
               $"local {RouterOf(rack, isV6)} as {RouterAsn(rack)}; neighbor {AddressOf(node, isV6)} as {NodeAsn(rack)}; "
               + $"passive; password \"{Password}\"; bfd {(rack == 0 ? "on" : "off")};",
               FamilyOf(isV6)),
    ]);

    private static string FamilyOf(bool isV6) => isV6 ? "ipv6" : "ipv4";
}
