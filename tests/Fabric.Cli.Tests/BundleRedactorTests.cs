using System.Text.Json.Nodes;
using Fabric.CommandLine.Sources;
using Fabric.History;

namespace Fabric.Cli.Tests;

/// <summary>The fields that clouds and kube-controller-manager add. The end-to-end tests' clusters don't have them.</summary>
public sealed class BundleRedactorTests
{
    [Fact]
    public async Task Names_that_contain_a_nodes_or_Services_name_are_redacted_too()
    {
        using var bundle = new SupportBundle();
        var (objects, log) = (Path.Combine(bundle.ClusterFolder, "objects.json"), Path.Combine(bundle.ClusterFolder, "agent.log"));
        await File.WriteAllTextAsync(objects, """
            {"items": [
              {"kind": "Node", "metadata": {"name": "vault", "labels": {"kubernetes.io/hostname": "vault-7"}},
               "spec": {"providerID": "vsphere://vault-7a"},
               "status": {"addresses": [{"type": "Hostname", "address": "vault"}, {"type": "InternalDNS", "address": "vault.acme.example"}]}},
              {"kind": "Service", "metadata": {"name": "payments"}, "spec": {"externalName": "payments.acme.example."},
               "status": {"loadBalancer": {"ingress": [{"hostname": "lb-payments.acme.example"}]}}},
              {"kind": "EndpointSlice", "metadata": {"name": "payments-x7k2p", "generateName": "payments-"},
               "endpoints": [{"hostname": "payments-0", "nodeName": "vault"}]}
            ]}
            """);
        await File.WriteAllTextAsync(log, "vault can't reach vault.acme.example.\n");

        await new BundleRedactor(bundle, Redaction.WithKey("key")).RunAsync(CancellationToken.None);

        var (json, text) = (await File.ReadAllTextAsync(objects), await File.ReadAllTextAsync(log));
        Assert.DoesNotMatch("vault|payments|acme", json + text);
        var node = JsonNode.Parse(json)!["items"]![0]!;
        Assert.Equal($"{node["metadata"]!["name"]} can't reach {node["status"]!["addresses"]![1]!["address"]}.\n", text);
        Assert.StartsWith("node-", text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Names_that_are_ordinary_words_are_replaced_in_objects_and_logs()
    {
        using var bundle = new SupportBundle();
        var (objects, log) = (Path.Combine(bundle.ClusterFolder, "objects.json"), Path.Combine(bundle.ClusterFolder, "agent.log"));
        await File.WriteAllTextAsync(objects, """
            {"items": [
              {"apiVersion": "v1", "kind": "AddressPool", "metadata": {"name": "public"}, "spec": {"interfaces": ["storage", "eth0"]}},
              {"kind": "NetworkPolicy", "metadata": {"name": "allow-admin", "namespace": "team", "ownerReferences": [{"name": "backup"}]}}
            ]}
            """);
        await File.WriteAllTextAsync(log, "the pool public is full\n");

        await new BundleRedactor(bundle, Redaction.WithKey("key")).RunAsync(CancellationToken.None);

        var (json, text) = (await File.ReadAllTextAsync(objects), await File.ReadAllTextAsync(log));
        Assert.DoesNotMatch("public|storage|admin|team|backup", json + text);
        Assert.Equal($"the pool {JsonNode.Parse(json)!["items"]![0]!["metadata"]!["name"]} is full\n", text);
        Assert.All(["\"v1\"", "\"eth0\""], kept => Assert.Contains(kept, json, StringComparison.Ordinal));
    }

    [Fact]
    public async Task An_escape_sequence_does_not_hide_the_address_after_it()
    {
        using var bundle = new SupportBundle();
        var log = Path.Combine(bundle.ClusterFolder, "agent.log");
        await File.WriteAllTextAsync(log, @"it is \u000710.71.72.73\u001b2001:db8:7172::1\nready");

        await new BundleRedactor(bundle, Redaction.WithKey("key")).RunAsync(CancellationToken.None);

        var text = await File.ReadAllTextAsync(log);
        Assert.DoesNotMatch(@"71\.72|7172", text);
        Assert.Matches(@"^it is \\u000710\.[0-9.]+\\u001b[0-9a-f:]+\\nready\n$", text);
    }

    [Fact]
    public async Task A_marker_in_any_value_or_chosen_key_of_an_object_or_in_a_log_is_replaced()
    {
        using var bundle = new SupportBundle();
        var (objects, log) = (Path.Combine(bundle.ClusterFolder, "objects.json"), Path.Combine(bundle.ClusterFolder, "agent.log"));
        await File.WriteAllTextAsync(objects, """
            {"items": [
              {"kind": "NetworkPolicy", "metadata": {"name": "allow-zqx", "namespace": "zqx", "labels": {"zqxkey": "web", "zqx.example/team": "zqx"}},
               "spec": {"podSelector": {"matchLabels": {"app": "web"}, "matchExpressions": [{"key": "zqx", "operator": "NotIn", "values": ["web"]}]},
                        "ingress": [{"ports": [{"port": "zqx-http", "protocol": "TCP"}]}]}},
              {"kind": "Service", "metadata": {"name": "s"}, "spec": {"selector": {"zqxapp": "web"}, "type": "ClusterIP", "futureField": ["a zqx b"]}},
              {"kind": "ConfigMap", "metadata": {"name": "c"}, "data": {"zqx": "server: https://zqx.example:6443"}}
            ]}
            """);
        await File.WriteAllTextAsync(log, "the set 'pods app=zqx' has no members\n");

        await new BundleRedactor(bundle, Redaction.WithKey("key")).RunAsync(CancellationToken.None);

        var (json, text) = (await File.ReadAllTextAsync(objects), await File.ReadAllTextAsync(log));
        Assert.DoesNotMatch("zqx|web", json + text);
        Assert.All(["\"NotIn\"", "\"ClusterIP\"", "\"TCP\"", "\"futureField\""], kept => Assert.Contains(kept, json, StringComparison.Ordinal));
        Assert.Matches("^the set 'pods app=name-[0-9a-f]+' has no members", text);
    }
}
