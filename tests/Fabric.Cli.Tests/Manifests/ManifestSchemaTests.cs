using System.Text;
using System.Text.Json;
using Fabric.CommandLine;
using Fabric.CommandLine.Manifests;
using Fabric.CommandLine.Output;
using Fabric.CommandLine.Sources;
using Fabric.Kubernetes;
using Fabric.Lab;
using Fabric.WhatIf;

namespace Fabric.Cli.Tests;

/// <summary>Compares how manifests are read with what kubectl and a real API server make of them.</summary>
[Trait("Feature", "what-if")]
[Trait("Tier", "all")]
public sealed class ManifestSchemaTests
{
    private const string Valid = """
        apiVersion: apps/v1
        kind: Deployment
        metadata: {name: web, namespace: default, labels: {app: web}, annotations: {note: text}}
        spec:
          replicas: 2
          strategy: {type: RollingUpdate, rollingUpdate: {maxSurge: 1, maxUnavailable: 25%}}
          selector: {matchLabels: {app: web}, matchExpressions: [{key: tier, operator: In, values: [front]}]}
          template:
            metadata: {labels: {app: web, tier: front}}
            spec:
              serviceAccountName: web
              containers:
                - name: main
                  image: web:1
                  ports: [{name: http, containerPort: 8080, hostPort: 80, protocol: TCP}]
                  env: [{name: MODE, value: fast}]
                  resources: {limits: {memory: 1Gi}}
        ---
        apiVersion: apps/v1
        kind: StatefulSet
        metadata: {name: db}
        spec:
          serviceName: db
          selector: {matchLabels: {app: db}}
          template: {metadata: {labels: {app: db}}, spec: {hostNetwork: true, containers: [{name: main, image: db}]}}
        ---
        apiVersion: batch/v1
        kind: CronJob
        metadata: {name: report}
        spec:
          schedule: "@daily"
          jobTemplate: {spec: {template: {spec: {restartPolicy: Never, containers: [{name: main, image: report}]}}}}
        ---
        apiVersion: v1
        kind: Service
        metadata: {name: web}
        spec:
          type: LoadBalancer
          externalTrafficPolicy: Local
          loadBalancerSourceRanges: [192.0.2.0/24]
          selector: {app: web}
          ports: [{name: http, port: 80, targetPort: http, nodePort: 30080}, {name: dns, port: 53, protocol: UDP}]
        ---
        {apiVersion: v1, kind: Service, metadata: {name: alias}, spec: {type: ExternalName, externalName: db.example.org}}
        ---
        {apiVersion: v1, kind: Namespace, metadata: {name: shop, labels: {team: shop}}}
        ---
        apiVersion: discovery.k8s.io/v1
        kind: EndpointSlice
        metadata: {name: db, labels: {kubernetes.io/service-name: db}}
        addressType: IPv4
        ports: [{name: sql, port: 5432}]
        endpoints: [{addresses: [192.0.2.7], conditions: {ready: true}}]
        ---
        apiVersion: networking.k8s.io/v1
        kind: NetworkPolicy
        metadata: {name: db}
        spec:
          podSelector: {matchLabels: {app: db}}
          policyTypes: [Ingress, Egress]
          ingress: [{from: [{namespaceSelector: {matchExpressions: [{key: team, operator: Exists}]}, podSelector: {matchLabels: {app: web}}}]}]
          egress: [{to: [{ipBlock: {cidr: 10.0.0.0/8, except: [10.1.0.0/16]}}], ports: [{port: 80, endPort: 90, protocol: TCP}]}]
        ---
        apiVersion: fabric.cni.dev/v1alpha1
        kind: TrafficPolicy
        metadata: {name: web}
        spec:
          podSelector: {matchLabels: {app: web}}
          egress: [{action: Deny, to: [{outside: {cidr: "2001:db8::/32"}}], ports: [{protocol: ICMPv6, type: 128}]}, {to: [{domain: example.org}]}]
        ---
        {apiVersion: fabric.cni.dev/v1alpha1, kind: EgressAddress, metadata: {name: shop}, spec: {namespaceSelector: {matchLabels: {team: shop}}}}
        """;

    private static readonly string[] s_scalars =
    [
        "y", "N", "yes", "nO", "On", "tRUE", "~", "Null", "010", "0o17", "08", "0x1F", "0b11", "1_000", "-7", "+7", "1.50", "1e3", ".5", "1.2.3", "1:30",
        "2027-01-10", "10.0.0.0/8", "-", "0x", "!!str 12", "!!int '12'", "'010'", "{a: 1, <<: {a: 2}}", "{<<: [{a: 1}, {a: 2, b: 2}], b: 3}", "{on: 1, 0x10: 2}",
    ];

    [SkippableFact]
    public void The_schemas_are_current_and_an_object_with_a_wrong_key_is_refused_or_is_what_the_API_server_stores()
    {
        Skip.If(LabKubernetes.Missing is not null, LabKubernetes.Missing);
        using var server = LabKubernetes.Start();
        var schemas = new StandardSchemas(JsonElement.Parse(server.Kubectl("get", "--raw", "/openapi/v2")));
        ReferenceTests.Update("src/Fabric.CommandLine/Manifests/standard-schemas.yaml", _ => schemas.Generate());
        server.Kubectl("apply", "-f", Path.Combine(LabCheckout.Root, "k8s", "base", "crds"));
        server.Kubectl("wait", "--for=condition=Established", "crd", "--all");
        var valid = YamlObjects.Read(Valid).Select(document => document.Object).ToList();
        var mutations = Enumerable.Range(1, 3).SelectMany(seed => valid.SelectMany(json => KeyMutations.Of(json, seed)))
            .DistinctBy(mutation => mutation.Json.ToJsonString()).ToList();

        var accepted = mutations.Select(mutation => (Name: $"{mutation.Kind}{mutation.Path}", Read: TryRead(mutation.Json.ToJsonString())))
            .Concat(valid.Select(json => (Name: "valid", Read: (ManifestObject?)Read(json.GetRawText()))))
            .Where(entry => entry.Read is not null).ToList();

        Assert.InRange(accepted.Count, valid.Count + 1, mutations.Count / 2);
        var folder = Directory.CreateDirectory(Path.Combine(server.Folder, "mutations")).FullName;
        foreach (var (index, (name, read)) in accepted.Index())
            File.WriteAllText(Path.Combine(folder, $"{index:0000}{name.Replace('/', '_')}.json"), read!.Json.GetRawText());
        var stored = ParseAll(server.Kubectl("create", "--dry-run=server", "--validate=strict", "-f", folder, "-o", "json"));
        Assert.Equal(accepted.Count, stored.Count);
        Assert.All(accepted.Zip(stored), pair => Assert.True(
            JsonPaths.Includes(pair.Second, ObjectPruner.Prune(pair.First.Read!.Kind!, pair.First.Read.Json)), $"{pair.First.Name}: stored as {pair.Second}"));
    }

    [SkippableFact]
    public void Scalars_and_merge_keys_mean_what_they_mean_to_kubectl()
    {
        Skip.If(LabKubernetes.Missing is not null, LabKubernetes.Missing);
        var file = Path.Combine(Directory.CreateTempSubdirectory("fab-t").FullName, "values.yaml");
        const string Head = "apiVersion: example.org/v1\nkind: Values\nmetadata: {name: values}\n";
        var text = $"{Head}values:\n{string.Concat(s_scalars.Select(scalar => $"- {(scalar == "-" ? "'-'" : scalar)}\n"))}"
            + ManifestText.Format([new() { ["texts"] = JsonSerializer.SerializeToNode(s_scalars) }], isJson: false);
        File.WriteAllText(file, text);

        var expected = JsonElement.Parse(LabCommand.Run(Path.Combine(LabKubernetes.Assets, "kubectl"), ["label", "--local", "-f", file, "a=b", "-o", "json"]));
        Directory.Delete(Path.GetDirectoryName(file)!, recursive: true);

        Assert.All(expected.ItemsAt("values").Zip(YamlObjects.Read(text).Single().Object.ItemsAt("values"), s_scalars),
            value => Assert.True(JsonElement.DeepEquals(value.First, value.Second), $"{value.Third} is {value.First}, not {value.Second}"));
        Assert.Equal(s_scalars, expected.ItemsAt("texts").Select(value => value.ValueKind == JsonValueKind.String ? value.GetString() : $"not text: {value}"));
    }

    private static ManifestObject Read(string text) => Assert.Single(new ManifestReader("-f").Add("new.json", text).ReadObjects("default"));

    private static ManifestObject? TryRead(string text)
    {
        try
        {
            return Read(text);
        }
        catch (CommandException)
        {
            return null;
        }
    }

    private static List<JsonElement> ParseAll(string text)
    {
        var reader = new Utf8JsonReader(Encoding.UTF8.GetBytes(text), new JsonReaderOptions { AllowMultipleValues = true });
        var values = new List<JsonElement>();
        while (reader.Read())
            values.Add(JsonElement.ParseValue(ref reader));
        return values;
    }
}
