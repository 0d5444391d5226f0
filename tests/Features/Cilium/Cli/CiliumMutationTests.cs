using System.Text.Json.Nodes;
using Fabric.Cilium;
using Fabric.CommandLine;
using Fabric.CommandLine.Manifests;
using Fabric.CommandLine.Sources;

namespace Fabric.Cli.Tests;

/// <summary>No key of Cilium's objects is dropped without a word.</summary>
[Trait("Feature", "cilium")]
public sealed class CiliumMutationTests
{
    private const string Valid = """
        apiVersion: cilium.io/v2
        kind: CiliumNetworkPolicy
        metadata: {name: db, namespace: shop}
        spec:
          endpointSelector: {matchLabels: {app: db}}
          enableDefaultDeny: {egress: false}
          ingress:
            - fromEndpoints: [{matchExpressions: [{key: app, operator: In, values: [web]}]}]
              toPorts: [{ports: [{port: "5432", endPort: 5439, protocol: TCP}]}]
          ingressDeny: [{fromEntities: [world]}]
          egress:
            - {toCIDRSet: [{cidr: 198.51.100.0/24, except: [198.51.100.0/28]}], icmps: [{fields: [{type: 8, family: IPv4}]}]}
            - {toFQDNs: [{matchName: example.org}]}
        ---
        apiVersion: cilium.io/v2
        kind: CiliumLoadBalancerIPPool
        metadata: {name: lan}
        spec: {blocks: [{start: 192.0.2.64, stop: 192.0.2.70}], serviceSelector: {matchLabels: {zone: lan}}}
        ---
        apiVersion: cilium.io/v2alpha1
        kind: CiliumL2AnnouncementPolicy
        metadata: {name: all}
        spec: {loadBalancerIPs: true, nodeSelector: {matchLabels: {edge: "true"}}}
        """;

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void A_misspelt_or_misplaced_key_is_reported_or_has_its_effect(int seed)
    {
        var valid = YamlObjects.Read(Valid).Select(document => document.Object).ToList();
        Assert.NotNull(ExactResultOf(valid.Select(json => json.GetRawText())));

        foreach (var (index, json) in valid.Index())
        {
            foreach (var mutation in KeyMutations.Of(json, seed).Where(mutation => mutation.Kind != MutationKind.Removed))
            {
                if (With(mutation.Json) is not { } result)
                    continue;
                var isLabel = mutation.Path.Contains(".matchLabels.", StringComparison.Ordinal);
                Assert.True(mutation.Kind == MutationKind.Misplaced || isLabel, $"it is converted: {mutation}");
                Assert.True(result != With(mutation.Without), $"the key is ignored: {mutation}");
            }

            string? With(JsonObject changed) => ExactResultOf(valid.Select((other, at) => at == index ? changed.ToJsonString() : other.GetRawText()));
        }
    }

    [Fact]
    public void A_rule_with_an_unknown_field_is_left_out_and_its_pods_stay_isolated()
    {
        var output = Converted.From(Converted.Source("CiliumNetworkPolicy", "db", "endpointSelector: {}, ingress: [{fromEndpoints: [{matchLabel: {app: web}}]}]",
            "namespace: shop"), isCluster: true);

        Assert.Equal(["LeftOut db spec.ingress[0].fromEndpoints[0].matchLabel"], output.Differences());
        Assert.Equal(["NetworkPolicy db {podSelector:{},policyTypes:[Ingress]}"], output.Specs());
        Assert.StartsWith("Write matchLabels.", output.Notes.First(note => note.Kind == NoteKind.LeftOut).Remedy, StringComparison.Ordinal);
    }

    /// <returns>Null if the input is refused, or the report names a difference.</returns>
    private static string? ExactResultOf(IEnumerable<string> objects)
    {
        var output = new ConversionOutput();
        try
        {
            var reader = new ManifestReader("-f").Add("input.yaml", string.Join("\n---\n", objects));
            CiliumConversion.Run(new FileReader(reader, new Dictionary<string, string>(), output).Read(), output);
        }
        catch (CommandException)
        {
            return null;
        }
        return output.Differences() is [] ? output.Yaml() : null;
    }
}
