using System.Text.Json.Nodes;

namespace Fabric.EndToEnd;

/// <summary>A node whose kubeconfig gets its token from a program, as those of managed clusters do.</summary>
public sealed class CredentialPluginLab() : KubernetesLab(1, isStore: true)
{
    protected override string KubeconfigOf(EndToEndNode node, string user)
    {
        var path = Server.KubeconfigFor(user);
        var config = JsonNode.Parse(File.ReadAllText(path))!;
        var answer = $$$"""
            {"apiVersion": "client.authentication.k8s.io/v1", "kind": "ExecCredential", "spec": {"interactive": false},
             "status": {"token": "{{{Server.IssueToken()}}}", "expirationTimestamp": "2099-01-01T00:00:00Z"}}
            """;
        config["users"]![0]!["user"] = JsonNode.Parse($$$"""
            {"exec": {"apiVersion": "client.authentication.k8s.io/v1", "command": "printenv", "args": ["ANSWER"],
              "env": [{"name": "ANSWER", "value": {{{JsonValue.Create(answer).ToJsonString()}}} }], "interactiveMode": "Never"}}
            """);
        config["clusters"]![0]!["cluster"]!["extensions"] = JsonNode.Parse("""[{"name": "info", "extension": {"provider": "lab", "zones": ["a"]}}]""");
        File.WriteAllText(path, config.ToJsonString());
        return path;
    }
}

/// <summary>KubernetesClient reads such a kubeconfig by reflection, for which the native agent must have kept the types.</summary>
[Trait("Tier", "release")]
public sealed class CredentialPluginTests(CredentialPluginLab lab) : IClassFixture<CredentialPluginLab>
{
    [SkippableFact]
    [Trait("Shard", "native")]
    public Task The_agent_joins_with_the_plugins_token() => lab.TestAsync(async () =>
    {
        using var client = await lab.First.AddPodAsync();
        using var server = await lab.First.AddPodAsync();

        client.MustPing(server.Address);
    });
}
