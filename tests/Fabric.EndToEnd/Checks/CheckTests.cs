using System.Diagnostics;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Fabric.Lab;

namespace Fabric.EndToEnd;

/// <summary>A dual-stack cluster without a network plugin or kube-proxy, as kubeadm leaves it.</summary>
public sealed class CheckLab : HelmLab
{
    internal const string Pods = "10.200.0.0/16,fd00:200::/56";

    protected override string PodCidrs => Pods;

    protected override string ServiceCidrs => "10.96.0.0/16,fd00:96::/112";

    protected override void StartProxy(ILabNode node)
    {
    }
}

/// <summary>docs/install/check.md and the support bundle on real kubelets, with the faults that they must name.</summary>
[Collection(KubeletLab.Users)]
[Trait("Tier", "all")]
public sealed partial class CheckTests(CheckLab lab) : IClassFixture<CheckLab>
{
    private const string Page = "install/check.md";

    private Manual _manual = null!;

    /// <summary>One test, because each part needs the cluster as the one before leaves it.</summary>
    [SkippableFact]
    public Task A_cluster_is_checked_before_and_after_the_installation_and_before_an_upgrade() => lab.TestAsync(async () =>
    {
        _manual = new Manual(lab.Cluster);
        lab.WaitForNodeObjects();
        _manual.Shell($$"""
            cat >values.yaml <<END
            image: {repository: registry.example/fabric, tag: 0.2.0}
            options: {services: all, datapath-type: {{LabDatapath.Default.Type}} }
            apiServer: {host: $API_HOST, port: $API_PORT}
            END
            """);
        MustName("-f values.yaml", "cluster-cidr", "can't be detected in this cluster set options.cluster-cidr to");
        LabKubeadm.DescribeControllerManager(lab.Cluster, CheckLab.Pods);

        _manual.Run(Page, "Before you install");
        MustNameAMissingModule();
        MustNameABlockedWireGuardPort();
        MustNameUnderlayFaults("-f values.yaml", ("overlay-port", "UDP port 4789 of node"), ("underlay-mtu", "are lost above 1400 bytes"));

        _manual.Shell("helm install fabric charts/fabric -n fabric-system --create-namespace -f values.yaml --wait");
        using (LabCoreDns.Start(lab.Cluster, lab.Underlay, KubeletLab.ServerAddress))
        {
            _manual.Run(Page, "After you install");
            MustNameUnderlayFaults("", ("across-nodes", "allow UDP port 4789"), ("full-mtu", "set options.mtu=1350"));
            await MustCleanUpAfterCtrlCAsync();
        }
        await MustFindWhatAnUpgradeChangesAsync();
        MustCollectASupportBundle();

        _manual.Run("operate/security.md", "Replace the certificate authority");
        lab.WaitForAgents();
        lab.Cluster.Kubectl("wait", "-n", "fabric-system", "secret/fabric-remoting", "--for=jsonpath={.data.authority}", "--timeout=60s");

        lab.AddNode();
        lab.Cluster.Kubectl("wait", "--for=create", "nodenetwork/node3", "--timeout=120s");
        lab.Cluster.Kubectl("wait", "--for=condition=Ready", "nodenetworks", "--all", "--timeout=120s");
        using (LabCoreDns.Start(lab.Cluster, lab.Underlay, KubeletLab.ServerAddress))
            Assert.Matches("across-nodes +passed +node1,node2,node3", _manual.Shell("kubectl fabric check"));
        MustConvertMetalLbPools();
    });

    private void MustNameAMissingModule()
    {
        var module = Linux.Netlink.GenericNetlink.HasFamily("ovs_datapath") ? "ip_gre" : "openvswitch";
        // The nodes share this machine's kernel.
        if (module == "ip_gre" && (Directory.Exists("/sys/module/ip_gre") || Directory.Exists("/lib/modules")))
            return;
        _manual.Shell("echo 'options: {datapath-type: system, overlay: gre}' >kernel.yaml");
        MustName("-f values.yaml -f kernel.yaml", "kernel-modules", $"lacks the module {module}");
    }

    private void MustNameABlockedWireGuardPort()
    {
        _manual.Shell("echo 'options: {datapath-type: system, encryption: wireguard, encryption-strict: on}' >encrypted.yaml");
        DropOnTheWire("udp dport 61822", () => MustName("-f values.yaml -f encrypted.yaml", "wireguard-ports", "UDP port 61822 of node"));
    }

    private void MustNameUnderlayFaults(string options, (string Check, string Text) blocked, (string Check, string Text) small)
    {
        var otherPlugin = Path.Combine(Directory.CreateDirectory($"{lab.Kubelets[1].Host.Folder}/etc/cni/net.d").FullName, "99-other.conflist");
        File.WriteAllText(otherPlugin, """{"cniVersion": "1.0.0", "name": "other", "plugins": [{"type": "other"}]}""");
        DropOnTheWire("udp dport 4789", () =>
        {
            var results = MustName(options, blocked.Check, blocked.Text);
            Assert.Equal("node2", $"{Assert.Single(results, r => $"{r["message"]}".Contains("99-other.conflist", StringComparison.Ordinal))["node"]}");
        });
        File.Delete(otherPlugin);
        DropOnTheWire("udp dport 4789 ip length gt 1400", () => MustName(options, small.Check, small.Text));
    }

    private async Task MustCleanUpAfterCtrlCAsync()
    {
        await UntilNothingIsLeftAsync();
        // A shell starts its background jobs with SIGINT ignored, and so may the test runner have been.
        using var check = Process.Start("env", ["--default-signal=INT", $"KUBECONFIG={lab.Cluster.AdminKubeconfig}", $"KUBECACHEDIR={lab.Cluster.Folder}/cache",
            $"PATH={LabKubernetes.Assets}", Shipped.Tool, "check"]);
        LabWait.Until(() => Temporary().Contains("isolated", StringComparison.Ordinal), "the test pods exist", TimeSpan.FromMinutes(1));

        LabCommand.Run("kill", "-INT", $"{check.Id}");
        await check.WaitForExitAsync();

        Assert.Equal(130, check.ExitCode);
        await UntilNothingIsLeftAsync();
    }

    private async Task MustFindWhatAnUpgradeChangesAsync()
    {
        await lab.PodsAsync("web");
        _manual.Run(Page, "Before you upgrade");
        _manual.Shell("echo 'options: {overlai: gre}' >typo.yaml");
        MustName("upgrade -f typo.yaml", "options", "'overlai' is not an option");
    }

    private void MustCollectASupportBundle()
    {
        _manual.Run("operate/troubleshooting.md", "Collect a support bundle");
        var everything =
            _manual.Shell("mkdir redacted; tar -xzvf incident.tar.gz -C redacted; find redacted -type f -exec zcat -f {} + | tr -cd '[:print:]\\n'");
        Assert.DoesNotMatch(Identifying(), everything);

        // The second node's agent can't start, so a temporary pod collects there.
        _manual.Shell("""
            kubectl patch -n fabric-system daemonset/fabric-node -p '{"spec": {"updateStrategy": {"type": "OnDelete", "rollingUpdate": null}}}'
            kubectl set env -n fabric-system daemonset/fabric-node -c fabric-node FABRIC_VNI=0
            kubectl delete pod -n fabric-system -l app.kubernetes.io/name=fabric-node --field-selector spec.nodeName=node2
            until kubectl logs -n fabric-system -l app.kubernetes.io/name=fabric-node -c fabric-node 2>&1 | grep -q FABRIC_VNI; do sleep 1; done
            """);
        var files = _manual.Shell("kubectl fabric support-bundle plain.tar.gz --redact=false >&2; tar -tzf plain.tar.gz");
        foreach (var file in (string[])["journal.fabric-journal.gz", "flows.txt", "network.txt", "nftables.txt", "fabric-node.log"])
            Assert.All(lab.Nodes, node => Assert.Contains($"nodes/{node.Name}/{file}\n", files, StringComparison.Ordinal));
        Assert.Contains("cluster/services.json", files, StringComparison.Ordinal);
        // The DaemonSet does not select a Node without labels.
        Assert.Contains("missing: idle: it has no agent pod", _manual.Shell("""
            echo '{"apiVersion": "v1", "kind": "Node", "metadata": {"name": "idle"}}' | kubectl create -f -
            kubectl fabric support-bundle all.tar.gz
            """), StringComparison.Ordinal);
        Assert.Matches("(?s)idle: it has no agent pod.*exit code 3", _manual.Shell("""
            kubectl fabric --node idle support-bundle idle.tar.gz || echo "exit code $?"
            kubectl delete node idle
            """));
        _manual.Shell("""
            kubectl set env -n fabric-system daemonset/fabric-node -c fabric-node FABRIC_VNI-
            kubectl patch -n fabric-system daemonset/fabric-node -p '{"spec": {"updateStrategy": {"type": "RollingUpdate"}}}'
            """);
    }

    private void MustConvertMetalLbPools()
    {
        foreach (var (kind, plural) in ((string, string)[])[("IPAddressPool", "ipaddresspools"), ("L2Advertisement", "l2advertisements"),
            ("BGPAdvertisement", "bgpadvertisements"), ("BGPPeer", "bgppeers"), ("BFDProfile", "bfdprofiles"), ("Community", "communities")])
        {
            lab.Cluster.Apply($$$"""
                apiVersion: apiextensions.k8s.io/v1
                kind: CustomResourceDefinition
                metadata: {name: {{{plural}}}.metallb.io}
                spec:
                  group: metallb.io
                  scope: Namespaced
                  names: {kind: {{{kind}}}, plural: {{{plural}}}}
                  versions:
                    - {name: v1beta1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true} } }
                """);
            lab.Cluster.Kubectl("wait", "--for=condition=Established", $"crd/{plural}.metallb.io");
        }
        _manual.Shell("""
            echo '{apiVersion: metallb.io/v1beta1, kind: IPAddressPool, metadata: {name: lan}, spec: {addresses: [10.90.0.96/30], autoAssign: false}}' |
              sed 's/^/# MetalLB\n/' | kubectl apply -f -
            kubectl create service loadbalancer shop --tcp 80
            kubectl patch service shop --subresource status --type merge -p '{"status": {"loadBalancer": {"ingress": [{"ip": "10.90.0.96"}]}}}'
            fabric convert metallb | kubectl apply -f -
            kubectl wait addresspool/lan --for 'jsonpath={.status.used}=1' --timeout 60s
            """);
        Assert.Equal("10.90.0.96", lab.Cluster.Kubectl("get", "service/shop", "-o", "jsonpath={.status.loadBalancer.ingress[*].ip}"));
    }

    private void DropOnTheWire(string match, Action check)
    {
        // The underlay's bridge may have no netfilter hooks, but its ports do.
        var ports = string.Join(", ", lab.Nodes.Cast<LabNode>().Select(node => $"fabt-wire{node.Index}"));
        lab.Underlay.Namespace.Run("nft",
            $"table netdev planted {{ chain in {{ type filter hook ingress devices = {{ {ports} }} priority 0; {match} drop; }}; }}");
        try
        {
            check();
        }
        finally
        {
            lab.Underlay.Namespace.Run("nft", "delete table netdev planted");
        }
    }

    /// <returns>All results.</returns>
    private JsonNode[] MustName(string arguments, string check, string text)
    {
        var json = _manual.Shell($"fabric check {arguments} -o json && echo 'it passed' || [ $? = 1 ]");
        JsonNode[] results = [.. JsonNode.Parse(json)!["results"]!.AsArray().OfType<JsonNode>()];
        Assert.True(
            results.Any(r => $"{r["check"]} {r["status"]}" == $"{check} failed" && $"{r["message"]} {r["remedy"]}".Contains(text, StringComparison.Ordinal)),
            $"{check} does not fail with '{text}':\n{string.Join('\n', results.Where(r => $"{r["status"]}" != "passed").Select(r => r.ToJsonString()))}");
        return results;
    }

    private string Temporary() => lab.Cluster.Kubectl("get", "namespaces,pods,serviceaccounts", "-A", "-l", "fabric.cni.dev/check", "-o", "name");

    private Task UntilNothingIsLeftAsync() =>
        LabWait.UntilAsync(() => Task.FromResult(Temporary().Length == 0), "the temporary objects are gone", TimeSpan.FromMinutes(2));

    /// <summary>The lab's nodes, their addresses, its pods' addresses and names.</summary>
    [GeneratedRegex(@"\bnode[12]\b|10\.90\.0\.|10\.200\.[01]\.|fd00:200:|\bweb-[a-z0-9]{5}\b")]
    private static partial Regex Identifying();
}
