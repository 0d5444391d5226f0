using System.Text.Json.Nodes;

namespace Fabric.Cli.Tests;

/// <summary><c>fabric convert cilium -f</c>: which files it reads, and what it writes.</summary>
[Trait("Feature", "cilium")]
public sealed class CiliumCommandTests : IDisposable
{
    private const string Pool = """
        apiVersion: cilium.io/v2
        kind: CiliumLoadBalancerIPPool
        metadata: {name: lan}
        spec: {allowFirstLastIPs: "No", blocks: [{cidr: 192.0.2.64/27}]}
        ---
        apiVersion: cilium.io/v2alpha1
        kind: CiliumL2AnnouncementPolicy
        metadata: {name: all}
        spec: {loadBalancerIPs: true}

        """;

    private const string Values = "{ipam: {mode: kubernetes}, l2announcements: {enabled: true}, tunnelProtocol: geneve}";

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("fab-t");

    private string Repository => Path.Combine(_folder.FullName, "repository");

    private string Result => Path.Combine(_folder.FullName, "result");

    public void Dispose() => _folder.Delete(recursive: true);

    [Fact]
    public async Task Standard_output_is_for_kubectl_and_the_report_goes_to_standard_error()
    {
        var run = await RunAsync("-f", Write("pool.yaml", Pool), "-f", Write("values.yaml", Values));

        Assert.Equal((0, """
            # Values for Fabric's chart, which --values prints alone:
            #   options:
            #     pod-cidr-source: kubernetes
            #     overlay: geneve
            #     ignore-exclude-lb: "on"
            apiVersion: fabric.cni.dev/v1alpha1
            kind: AddressPool
            metadata:
              name: lan
            spec:
              addresses:
              - 192.0.2.64/27

            """), (run.ExitCode, run.Stdout));
        Assert.EndsWith("Wrote the Helm values and 1 object.\nNothing is left out or narrowed.\n", run.Stderr, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData($$"""{kind: HelmRelease, metadata: {name: cni}, spec: {chartRef: {name: cilium}, values: {{Values}} } }""")]
    [InlineData("{kind: HelmRelease, metadata: {name: cni}, spec: {chart: {spec: {chart: cilium}}, valuesFrom: [{name: generated}]}}",
        $$"""{apiVersion: v1, kind: ConfigMap, metadata: {name: generated-5f2k8t7h9c}, data: {values.yaml: "{{Values}}"} }""")]
    [InlineData("{kind: HelmRelease, metadata: {name: cni, namespace: a}, spec: {chartRef: {name: cilium}, values: {ipam: {mode: kubernetes}}, "
        + "valuesFrom: [{name: v, valuesKey: p, targetPath: tunnelProtocol}]}}", """
        {apiVersion: v1, kind: ConfigMap, metadata: {name: v, namespace: a}, data: {p: '"geneve"'}}
        ---
        {apiVersion: v1, kind: ConfigMap, metadata: {name: v, namespace: b}, data: {p: vxlan}}
        """)]
    [InlineData($$"""{kind: Application, metadata: {name: cni}, spec: {source: {chart: cilium, helm: {values: "{{Values}}"} } } }""")]
    [InlineData("{kind: Application, metadata: {name: cni}, spec: {sources: [{chart: cilium, helm: {valueFiles: [$git/cilium/values.yaml], "
        + "parameters: [{name: tunnelProtocol, value: geneve}]}}]}}", "{ipam: {mode: kubernetes}, tunnelProtocol: vxlan}")]
    [InlineData($$"""{kind: HelmChartConfig, metadata: {name: rke2-cilium}, spec: {valuesContent: "{{Values}}"} }""")]
    [InlineData("{kind: ConfigMap, metadata: {name: cilium-config}, data: {ipam: kubernetes, tunnel-protocol: geneve}}")]
    [InlineData("{kind: HelmRelease, metadata: {name: other}, spec: {chartRef: {name: other}, values: {routingMode: native}}}", Values)]
    public async Task It_finds_Ciliums_configuration_in_a_repository(string release, string? valuesFile = null)
    {
        Write("cilium/release.yaml", $"{{apiVersion: example.org/v1, {release[1..]}");
        Write("cilium/values.yaml", valuesFile ?? "");

        var run = await RunAsync("-f", Repository, "--values");

        Assert.Equal((0, "options:\n  pod-cidr-source: kubernetes\n  overlay: geneve\n"), (run.ExitCode, run.Stdout));
    }

    [Fact]
    public async Task It_replaces_the_given_variables_and_names_what_it_cannot_convert()
    {
        Write("flux.yaml", "{apiVersion: kustomize.toolkit.fluxcd.io/v1, kind: Kustomization, metadata: {name: apps}, spec: {path: ./elsewhere}}");
        Write("net/pool.yaml", Pool.Replace("192.0.2.64/27", "'192.0.2.${FIRST:=32}/27'", StringComparison.Ordinal));
        Write("net/macvlan.yaml", "{apiVersion: k8s.cni.cncf.io/v1, kind: NetworkAttachmentDefinition, metadata: {name: iot, namespace: home}}");
        Write("ansible/tasks.yaml", "- name: unrelated\n");
        Write("calico.yaml", "{apiVersion: projectcalico.org/v3, kind: NetworkPolicy, metadata: {name: other}}");

        var (kept, given) = (await RunAsync("-f", Repository, "-o", "json"), await RunAsync("-f", Repository, "--var", "FIRST=64", "-o", "json"));

        Assert.Equal(1, kept.ExitCode);
        Assert.Equal(["192.0.2.${FIRST:=32}/27", "192.0.2.64/27"],
            new[] { kept, given }.Select(run => $"{JsonNode.Parse(run.Stdout)!["objects"]![0]!["spec"]!["addresses"]![0]}"));
        Assert.Equal(["Action Kustomization apps", "Action NetworkAttachmentDefinition home/iot", "Action CiliumLoadBalancerIPPool lan"],
            JsonNode.Parse(kept.Stdout)!["notes"]!.AsArray().Where(note => note!["object"] is not null).Select(note => $"{note!["kind"]} {note["object"]}"));
    }

    [Fact]
    public async Task A_release_without_any_of_its_values_does_not_switch_features_off()
    {
        var release = Write("release.yaml", Pool + "---\n{apiVersion: helm.toolkit.fluxcd.io/v2, kind: HelmRelease, metadata: {name: cilium}, "
            + "spec: {chartRef: {name: cilium}, valuesFrom: [{kind: Secret, name: site}]}}");

        var run = await RunAsync("-f", release, "-o", "json");

        var leftOut = JsonNode.Parse(run.Stdout)!["notes"]!.AsArray().Where(note => $"{note!["kind"]}" == "LeftOut");
        Assert.Equal(["spec.valuesFrom[0]"], leftOut.Select(note => $"{note!["field"]}"));
    }

    [Fact]
    public async Task Values_that_are_missing_are_reported_and_a_named_file_overrides_the_releases_own()
    {
        var release = Write("release.yaml", $$"""
            apiVersion: helm.toolkit.fluxcd.io/v2
            kind: HelmRelease
            metadata: {name: cilium}
            spec: {chartRef: {name: cilium}, valuesFrom: [{kind: ConfigMap, name: site}], values: {{Values}} }
            """);

        var (alone, both) = (await RunAsync("-f", release), await RunAsync("-f", release, "-f", Write("site.yaml", "tunnelProtocol: vxlan"), "--values"));

        Assert.Equal(1, alone.ExitCode);
        Assert.Contains("HelmRelease cilium: spec.valuesFrom[0]", alone.Stderr, StringComparison.Ordinal);
        Assert.Equal("options:\n  pod-cidr-source: kubernetes\n", both.Stdout);
    }

    [Theory]
    [InlineData("gateway/app.kubernetes.io/name=envoy,tier=edge", """{"matchLabels":{"app.kubernetes.io/name":"envoy","tier":"edge"}}""")]
    [InlineData("gateway", null)]
    public async Task The_entity_ingress_becomes_the_pods_of_the_new_controller(string pods, string? podSelector)
    {
        var policy = Write("policy.yaml", "{apiVersion: cilium.io/v2, kind: CiliumNetworkPolicy, metadata: {name: web, namespace: shop}, "
            + "spec: {endpointSelector: {}, ingress: [{fromEntities: [ingress]}]}}");

        var run = await RunAsync("-f", policy, "--ingress-pods", pods, "-o", "json");

        var peer = Assert.Single(JsonNode.Parse(run.Stdout)!["objects"]![0]!["spec"]!["ingress"]![0]!["from"]!.AsArray())!;
        Assert.Equal((0, "gateway", podSelector),
            (run.ExitCode, $"{peer["namespaceSelector"]!["matchLabels"]!["kubernetes.io/metadata.name"]}", peer["podSelector"]?.ToJsonString()));
    }

    [Fact]
    public async Task A_second_run_replaces_only_its_own_files_and_names_stay_inside_the_folder()
    {
        await RunAsync("-f", Write("pool.yaml", Pool), "--output-dir", Result);
        File.WriteAllText(Path.Combine(Result, "objects", "own.yaml"), "# mine\n");
        var renamed = Pool.Replace("name: lan", "name: \"../../x\\ny\"", StringComparison.Ordinal);

        var run = await RunAsync("-f", Write("pool.yaml", renamed), "--output-dir", Result);

        Assert.Equal("", run.Stderr);
        Assert.Equal(["objects/addresspool-.._.._x_y.yaml", "objects/own.yaml", "values.yaml"],
            Directory.GetFiles(Result, "*", SearchOption.AllDirectories).Select(file => Path.GetRelativePath(Result, file)).Order(StringComparer.Ordinal));
        Assert.StartsWith("apiVersion:", File.ReadAllLines(Path.Combine(Result, "objects", "addresspool-.._.._x_y.yaml"))[1], StringComparison.Ordinal);
    }

    [Fact]
    public async Task It_does_not_overwrite_Ciliums_own_values()
    {
        var values = Write("values.yaml", Values);

        var run = await RunAsync("-f", values, "--output-dir", Repository);

        Assert.Equal((2, Values), (run.ExitCode, File.ReadAllText(values)));
        Assert.Equal([values], Directory.GetFileSystemEntries(Repository));
    }

    [Theory]
    [InlineData("a: [", "FILE, line ")]
    [InlineData("{apiVersion: v1, kind: Secret, metadata: {name: key}}", "FILE: there are neither objects of Cilium nor its Helm values")]
    [InlineData(Pool, "--var NET: write NAME=VALUE", "--var", "NET")]
    [InlineData(Pool, "--ingress-pods gateway/app: write", "--ingress-pods", "gateway/app")]
    [InlineData(Pool, "--ingress-pods app=envoy: write", "--ingress-pods", "app=envoy")]
    public async Task Wrong_input_is_named(string text, string message, params string[] arguments)
    {
        var file = Write("input.yaml", text);

        var run = await RunAsync(["-f", file, .. arguments]);

        Assert.Equal((2, ""), (run.ExitCode, run.Stdout));
        Assert.StartsWith($"fabric: {message.Replace("FILE", file, StringComparison.Ordinal)}", run.Stderr, StringComparison.Ordinal);
    }

    private static Task<CliRun> RunAsync(params string[] arguments) => CliBinary.RunAsync("/nonexistent.sock", ["convert", "cilium", .. arguments]);

    private string Write(string name, string text)
    {
        var file = Path.Combine(Repository, name);
        Directory.CreateDirectory(Path.GetDirectoryName(file)!);
        File.WriteAllText(file, text);
        return file;
    }
}
