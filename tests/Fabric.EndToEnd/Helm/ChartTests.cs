using System.Text.Json.Nodes;
using Fabric.Lab;

namespace Fabric.EndToEnd;

/// <summary>What the chart renders, without a cluster.</summary>
public sealed class ChartTests
{
    private const string Everything = """
        image: {repository: registry.example/fabric, digest: "sha256:0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"}
        imagePullSecrets: [{name: registry}]
        options: {services: all, startup-taint: fabric.cni.dev/starting, health-address: "[::]:9500", datapath-type: netdev, overlay: geneve}
        apiServer: {host: "fd00::1", port: 443}
        etcd: {secretName: etcd}
        agent: {podLabels: {team: net}, podAnnotations: {a: b}, updateStrategy: {type: OnDelete}}
        ovs: {enabled: true, userspaceUnderlay: true, updateStrategy: {type: RollingUpdate}}
        history: {enabled: true, createCertificates: false, replicas: 2, s3: {url: "s3://a/b", endpoint: "https://s3.example", secretName: s, caConfigMap: c}}
        crds: {ovn4nfv: true}
        monitoring: {labels: {a: b}, podMonitor: {enabled: true}, alerts: {enabled: true, manualUrl: "https://git.example/"}, dashboard: {enabled: true}}
        """;

    [SkippableTheory]
    [InlineData("")]
    [InlineData(Everything)]
    [InlineData("history: {enabled: true}")]
    [InlineData("history: {enabled: true, verifyNodes: false, createCertificates: false, questions: {enabled: false}, s3: {url: 's3://a'}}")]
    [InlineData("uninstall: {enabled: true, force: true}")]
    public void The_chart_passes_lint_and_renders_the_same_twice(string values)
    {
        HelmTool.Run(values, "lint", "--strict", "--namespace", "fabric-system", HelmTool.Chart);
        Assert.Equal(Render(values), Render(values));
    }

    [SkippableTheory]
    [InlineData("bfd: on", "bfd", "on")]
    [InlineData("bfd: true", "bfd", "on")]
    [InlineData("network-policy: off", "network-policy", "off")]
    [InlineData("overlay: gre", "metrics-address", ":9441")]
    [InlineData("metrics-address: off", "metrics-address", "off")]
    [InlineData("metrics-address: null", "metrics-address", null)]
    [InlineData("vni: 16000000", "vni", "16000000")]
    [InlineData("cluster-cidr: [10.1.0.0/16, 'fd00::/48']", "cluster-cidr", "10.1.0.0/16,fd00::/48")]
    [InlineData("cluster-name: 'a: #b'", "cluster-name", "a: #b")]
    [InlineData("cluster-store: 'etcd://a:2379'", "kubernetes", "in-cluster")]
    public void An_option_reaches_the_agent_as_it_was_meant(string option, string name, string? value)
    {
        var file = One(Render($"options: {{{option}}}"), "ConfigMap", "fabric-node")["data"]!["fabric.yaml"]!.GetValue<string>();

        Assert.Equal(value, KubernetesApi.Manifest.Read(file).Single()[name]?.ToString());
    }

    [SkippableTheory]
    [InlineData("options: {overlai: gre}", "overlai")]
    [InlineData("options: {overlay: ipip}", "/options/overlay")]
    [InlineData("options: {state-dir: /tmp}", "state-dir")]
    [InlineData("history: {enabled: true, replicas: 2}", "set history.s3.url")]
    [InlineData("history: {enabled: true, s3: {url: 's3://a', secretName: s, roleArn: r}}", "choose one source of credentials")]
    [InlineData("history: {size: 16Gi}", "/history/size")]
    [InlineData("imag: {tag: a}", "imag")]
    [InlineData("options: {services: all}", "set apiServer.host")]
    [InlineData("options: {health-address: off}", "the kubelet's probes need it")]
    [InlineData("ovs: {userspaceUnderlay: true}", "needs ovs.enabled=true")]
    [InlineData("{options: {metrics-address: off}, monitoring: {podMonitor: {enabled: true}}}", "serve no metrics")]
    public void A_wrong_value_is_named(string values, string message) =>
        Assert.Contains(message, Assert.Throws<LabException>(() => Render(values)).Detail, StringComparison.Ordinal);

    [SkippableFact]
    public void Another_namespace_is_refused() => Assert.Contains("--namespace fabric-system",
        Assert.Throws<LabException>(() => HelmTool.Run("", "template", HelmTool.Chart, "--namespace", "kube-system")).Detail, StringComparison.Ordinal);

    [SkippableFact]
    public void Probes_rights_and_the_underlay_follow_the_options()
    {
        var rendered = Render(Everything);

        var agent = One(rendered, "DaemonSet", "fabric-node")["spec"]!["template"]!["spec"]!["containers"]![0]!;
        Assert.Equal("""{"host":"127.0.0.1","port":9500,"path":"/readyz"}""", agent["readinessProbe"]!["httpGet"]!.ToJsonString());
        Assert.StartsWith("registry.example/fabric@sha256:", agent["image"]!.GetValue<string>(), StringComparison.Ordinal);
        Assert.Contains("""{"apiGroups":[""],"resources":["nodes"],"verbs":["patch"]}""",
            One(rendered, "ClusterRole", "fabric-node").ToJsonString(), StringComparison.Ordinal);
        Assert.Contains("""{"name":"OVERLAY_PORT","value":"6081"}""", One(rendered, "DaemonSet", "fabric-ovs").ToJsonString(), StringComparison.Ordinal);
    }

    [SkippableFact]
    public void The_monitoring_objects_have_the_agents_port_the_alerts_and_the_dashboard()
    {
        var rendered = Render(Everything);

        var port = One(rendered, "DaemonSet", "fabric-node")["spec"]!["template"]!["spec"]!["containers"]![0]!["ports"]![0]!;
        Assert.Equal($"{port["name"]}", $"{One(rendered, "PodMonitor", "fabric-node")["spec"]!["podMetricsEndpoints"]![0]!["port"]}");
        Assert.All(One(rendered, "PrometheusRule", "fabric")["spec"]!["groups"]!.AsArray().SelectMany(group => group!["rules"]!.AsArray()),
            rule => Assert.StartsWith("https://git.example/docs/", $"{rule!["annotations"]!["runbook_url"]}", StringComparison.Ordinal));
        Assert.Equal(File.ReadAllText(Path.Combine(HelmTool.Chart, "monitoring", "dashboard.json")),
            $"{One(rendered, "ConfigMap", "fabric-dashboard")["data"]!["fabric.json"]}");
    }

    [SkippableFact]
    public void The_history_server_suits_drains_and_GitOps_by_default()
    {
        var rendered = Render("history: {enabled: true}");

        Assert.DoesNotContain("emptyDir", One(rendered, "Deployment", "fabric-history").ToJsonString(), StringComparison.Ordinal);
        Assert.Equal("Prune=false,Delete=false",
            $"{One(rendered, "PersistentVolumeClaim", "fabric-history")["metadata"]!["annotations"]!["argocd.argoproj.io/sync-options"]}");
        Assert.All((string[])["server", "agent"], side => Assert.Null(One(rendered, "Secret", $"fabric-history-{side}")["data"]));
    }

    [SkippableTheory]
    [InlineData("", "5120Mi", false)]
    [InlineData("questions: {parallel: 2}, tmpVolume: {emptyDir: {}}", "2048Mi", true)]
    [InlineData("questions: {enabled: false}", "1024Mi", true)]
    [InlineData("resources: {limits: {memory: 3Gi}}", "3Gi", false)]
    [InlineData("resources: {requests: {memory: 7.5Gi}}", "7680Mi", false)]
    [InlineData("resources: {requests: {memory: 8000000000}}", "7630Mi", false)]
    [InlineData("resources: null", "5120Mi", false)]
    public void The_history_servers_memory_limit_and_root_file_system_follow_its_questions(string values, string limit, bool isReadOnly)
    {
        var server = One(Render($"history: {{enabled: true, {values}}}"), "Deployment", "fabric-history")["spec"]!["template"]!["spec"]!["containers"]![0]!;

        Assert.Equal((limit, isReadOnly), ($"{server["resources"]!["limits"]!["memory"]}", server["securityContext"]!["readOnlyRootFilesystem"]!.GetValue<bool>()));
    }

    [SkippableFact]
    public void A_role_gives_the_history_server_a_token_for_STS()
    {
        var rendered = Render("history: {enabled: true, s3: {url: 's3://a', roleArn: 'arn:r', stsEndpoint: 'https://sts.example'}}");

        Assert.All((string[])["""{"name":"AWS_ROLE_ARN","value":"arn:r"}""", "\"audience\":\"sts.amazonaws.com\"", "--sts-endpoint=https://sts.example"],
            part => Assert.Contains(part, One(rendered, "Deployment", "fabric-history").ToJsonString(), StringComparison.Ordinal));
    }

    [SkippableFact]
    public void Only_a_changed_option_changes_the_agents_pods()
    {
        Assert.Equal(Template("options: {bfd: on}"), Template("options: {bfd: 'on'}"));
        Assert.NotEqual(Template(""), Template("options: {bfd: on}"));

        static string Template(string values) => One(Render(values), "DaemonSet", "fabric-node")["spec"]!["template"]!.ToJsonString();
    }

    [SkippableFact]
    public void A_rollout_of_the_agents_has_ten_rounds_and_the_other_pods_wait_unless_their_values_say_otherwise()
    {
        var rendered = Render("options: {bgp: frr}\novs: {enabled: true, updateStrategy: {type: RollingUpdate} }");

        Assert.Equal(["""{"rollingUpdate":{"maxUnavailable":"10%"},"type":"RollingUpdate"}""", """{"type":"OnDelete"}""", """{"type":"RollingUpdate"}"""],
            ((string[])["node", "frr", "ovs"]).Select(name => One(rendered, "DaemonSet", $"fabric-{name}")["spec"]!["updateStrategy"]!.ToJsonString()));
    }

    [SkippableTheory]
    [InlineData("30", 30)]
    [InlineData("1", 2)]
    [InlineData("null", 2)]
    public void The_pause_between_the_rounds_of_a_rollout_can_be_raised(string value, int seconds) =>
        Assert.Equal($"{seconds}", $"{One(Render($"agent: {{minReadySeconds: {value}}}"), "DaemonSet", "fabric-node")["spec"]!["minReadySeconds"]}");

    /// <summary>Most also run on a cluster, but those for other plugins' nodes can't.</summary>
    [SkippableFact]
    public void The_chart_takes_the_values_of_each_command_in_the_manual_and_no_upgrade_waits_for_OnDelete()
    {
        Skip.If(HelmTool.Missing is not null, HelmTool.Missing);
        var folder = Directory.CreateTempSubdirectory("fab-t");
        try
        {
            var pages = Directory.GetFiles(Path.Combine(LabCheckout.Root, "docs"), "*.md", SearchOption.AllDirectories).Select(File.ReadAllText)
                .Where(page => page.Contains("$ helm ", StringComparison.Ordinal)).ToList();
            foreach (var (name, content) in pages.SelectMany(Manual.FilesOf))
                File.WriteAllText(Path.Combine(folder.FullName, name), content);
            Directory.CreateSymbolicLink(Path.Combine(folder.FullName, "charts"), Path.GetDirectoryName(HelmTool.Chart)!);
            // The guide on Cilium has the converter write this file. CiliumMigrationTests installs the real one.
            File.WriteAllText(Path.Combine(folder.CreateSubdirectory("converted").FullName, "values.yaml"), "");
            var commands = pages.SelectMany(Manual.CommandsOf).Where(command => command.Split(' ') is ["helm", "install" or "upgrade" or "rollback", ..]).ToList();
            Assert.DoesNotContain(commands,
                command => !command.StartsWith("helm install", StringComparison.Ordinal) && command.Contains("--wait", StringComparison.Ordinal));
            Assert.All(commands.Where(command => command.Contains("charts/fabric", StringComparison.Ordinal)), command => LabCommand.Run("bash", "-ec",
                $"cd {folder.FullName}; API_HOST=192.0.2.1 API_PORT=6443; {HelmTool.Folder}/helm template fabric {HelmTool.Chart} "
                + command.Split("charts/fabric", 2)[1].Replace("--reset-then-", "--", StringComparison.Ordinal)
                    .Replace("--reuse-values", "", StringComparison.Ordinal)));
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }

    private static string Render(string values) => HelmTool.Run(values, "template", "fabric", HelmTool.Chart, "--namespace", "fabric-system");

    private static JsonObject One(string rendered, string kind, string name) =>
        KubernetesApi.Manifest.Read(rendered).Single(o => $"{o["kind"]}" == kind && $"{o["metadata"]!["name"]}" == name);
}
