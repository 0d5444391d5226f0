using System.Text.Json;

namespace Fabric.Policy.Tests;

/// <summary>What people write is checked as the API server would, and each mistake is named.</summary>
[Trait("Feature", "policies")]
public sealed class PolicyManifestTests
{
    private const string Valid = """
        { "apiVersion": "networking.k8s.io/v1", "kind": "NetworkPolicy", "metadata": { "name": "db" }, "spec": { "podSelector": {} } }
        """;

    [Fact]
    public void A_policy_without_a_namespace_is_in_the_given_one()
    {
        Assert.Equal("NetworkPolicy shop/db", $"{Read(Valid, "shop")!.Ref}");
        Assert.Equal("NetworkPolicy other/db", $"{Read(Valid.Replace("\"db\"", "\"db\", \"namespace\": \"other\"", StringComparison.Ordinal), "shop")!.Ref}");
        Assert.Equal("ClusterNetworkPolicy db", $"{Read(Valid.Replace("\"NetworkPolicy\"", "\"ClusterNetworkPolicy\"", StringComparison.Ordinal), "shop")!.Ref}");
    }

    [Theory]
    [InlineData("networking.k8s.io/v1", "extensions/v1beta1", "apiVersion is extensions/v1beta1")]
    [InlineData("\"name\": \"db\"", "\"labels\": {}", "metadata.name is missing")]
    [InlineData("\"name\": \"db\"", "\"name\": \"DB_1\"", "metadata.name is \"DB_1\"")]
    [InlineData("\"spec\"", "\"specs\"", "specs is set")]
    [InlineData("\"podSelector\": {}", "\"podSelector\": 7", "spec.podSelector is 7")]
    public void What_is_wrong_is_named(string right, string wrong, string problem) =>
        Assert.StartsWith(problem, $"{Read(Valid.Replace(right, wrong, StringComparison.Ordinal), "shop")!.Problems[0]}", StringComparison.Ordinal);

    [Theory]
    [InlineData("7")]
    [InlineData("{}")]
    [InlineData("""{ "kind": "Service" }""")]
    public void Other_objects_are_no_policies(string o) => Assert.Null(Read(o, "shop"));

    private static PolicyDefinition? Read(string o, string ns)
    {
        using var json = JsonDocument.Parse(o);
        return PolicyManifest.Read(json.RootElement.Clone(), ns);
    }
}
