using System.Text.RegularExpressions;

namespace Fabric.Tidy;

/// <summary>Optional features plug in through extension points, so the central types do not name them.</summary>
public sealed partial class FeatureTests
{
    /// <summary>The folders and projects of optional features.</summary>
    private static readonly string[] Features =
        ["Policies", "Services", "Addresses", "Egress", "Routing", "Bgp", "Encryption", "Traffic", "Compatibility", "OvsCni", "Fabric.Policy", "Fabric.Services"];

    [Theory]
    [InlineData("Fabric.Datapath", "FlowPlan Reconciler FlowOrigins FlowSender FlowRefusal GatewayReconciler GatewayDevice GatewayPlan NodeFold")]
    [InlineData("Fabric.Linux", "NodeRuleset")]
    [InlineData("Fabric.Entities", "NodeState")]
    [InlineData("Fabric.Cluster", "ClusterEntities SingletonWork SingletonHost SingletonTerm")]
    [InlineData("Fabric.Node", "ClusterLink ClusterFacts NodePart")]
    [InlineData("Fabric.Node", "NodeFacts NodeView NodeMetrics MetricsServer AdminServer AgentEndpoints")]
    [InlineData("Fabric.Node", "NodeCore NodeReconcilers CniService PodInterfaces Attacher Detacher GarbageCollector CniRequestParser")]
    [InlineData("Fabric.History", "Causes Owners FlowCauses ToldBy StateItems PortAnswers")]
    public void Central_types_name_no_optional_feature(string project, string types)
    {
        var findings = new Findings();
        var ofFeatures = TypeDeclaration.InProduct.Where(type => type.File.Path.Split('/').Intersect(Features).Any()).Select(type => type.Name).ToHashSet();
        foreach (var name in types.Split(' '))
        {
            var parts = TypeDeclaration.InProduct.Where(type => type.Name == name && type.File.Path.Split('/')[1] == project).ToList();
            Assert.True(parts.Count > 0, $"{project} has no type {name}: list the types that replace it");
            foreach (var part in parts)
            {
                var names = Token().Matches(part.Text).Where(token => token.Groups["name"].Success);
                foreach (var token in names.Where(token => ofFeatures.Contains(token.Value) || FeatureWord().IsMatch(token.Value)))
                    findings.Add(part.File, part.File.LineOf(part.Index + token.Index), $"{name} names {token.Value}: use an extension point (CONTRIBUTING.md)");
            }
        }
        findings.AssertNone();
    }

    // A comment may give a feature as an example.
    [GeneratedRegex(@"//.*|(?<name>\w+)")]
    private static partial Regex Token();

    // Members and stored events of features, which are declared elsewhere.
    // "Service" is also a word of dependency injection, and a cluster has Service CIDRs with kube-proxy too.
    [GeneratedRegex("Policy|policy[A-Z]|[Pp]olicies|[Ee]gress|[Ff]loating|[Uu]serBridge|OvsCni|Linen|Ovn4nfv|^VSwitch|^Services?(?!Provider|Collection|Cidrs)([A-Z]|$)")]
    private static partial Regex FeatureWord();
}
