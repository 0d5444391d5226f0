using System.CommandLine;
using System.Net;
using Fabric.Agent.Options;
using Fabric.Kubernetes;
using Fabric.Messages;
using Fabric.Node.Install;
using Fabric.TestSetup;

namespace Fabric.Node.Tests;

/// <summary><c>fabric-node uninstall</c> takes the agent's options, and understands them as the agent does.</summary>
public sealed class UninstallOptionsTests
{
    private const string KubernetesStore = "kubernetes:?kubeconfig=/etc/fabric/kubeconfig";

    private readonly List<string> _errors = [];

    [Fact]
    public void Each_flag_of_the_agent_is_read_before_and_after_the_word_uninstall()
    {
        Assert.Contains(NodeOptionSpecs.All, spec => spec.Name == "bgp-table");
        foreach (var spec in NodeOptionSpecs.All)
        {
            Assert.Equal("given", Read("uninstall", spec.Flag, "given").Text(spec.Name));
            Assert.Equal("given", Read($"{spec.Flag}=given", "uninstall", "--force").Text(spec.Name));
            Assert.Equal("later", Read(spec.Flag, "given", "uninstall", spec.Flag, "later").Text(spec.Name));
            Assert.Equal("", Read("uninstall", spec.Flag, "").Text(spec.Name));
        }
    }

    [Fact]
    public void A_mistyped_flag_is_refused() => Assert.NotEmpty(NewRoot().Parse(["uninstall", "--state-directory", "/srv/fabric"]).Errors);

    [Fact]
    public void The_help_lists_only_the_options_that_have_an_effect()
    {
        using var help = new StringWriter();
        NewRoot().Parse(["uninstall", "--help"]).Invoke(new InvocationConfiguration { Output = help });

        var listed = NodeOptionSpecs.All.Where(spec => help.ToString().Contains($"  {spec.Flag} <", StringComparison.Ordinal));

        Assert.Equal(NodeOptionSpecs.All.Where(spec => spec.IsForUninstall || spec.Name == "health-address"), listed);
    }

    [Theory]
    [InlineData("auto", KubernetesStore, "/etc/fabric/kubeconfig")]
    [InlineData("/etc/kubernetes/admin.conf", KubernetesStore, "/etc/kubernetes/admin.conf")]
    [InlineData("auto", "kubernetes:", null)]
    [InlineData("in-cluster", "sqlite:/srv/cluster.db", null)]
    public void It_cleans_the_node_object_that_the_agent_wrote(string kubernetes, string store, string? kubeconfig)
    {
        var options = Parse(stays: false, ("kubernetes", kubernetes), ("cluster-store", store));

        Assert.Empty(_errors);
        Assert.Equal((new KubernetesTarget(Kubeconfig: kubeconfig), new NodeName("worker-1")), options.NodeObject);
    }

    [Theory]
    [InlineData("auto", "sqlite:/srv/cluster.db")]
    [InlineData("off", KubernetesStore)]
    public void Without_the_kubernetes_api_there_is_no_node_object(string kubernetes, string store)
    {
        Assert.Null(Parse(stays: false, ("kubernetes", kubernetes), ("cluster-store", store)).NodeObject);
        Assert.Empty(_errors);
    }

    [Fact]
    public void The_probe_is_served_only_with_stay_and_an_explicit_health_address()
    {
        Assert.Equal(IPEndPoint.Parse("127.0.0.1:9441"), Parse(stays: true, ("health-address", "127.0.0.1:9441")).ProbeAddress);
        Assert.Equal(OptionValues.AllAddresses(9441), Parse(stays: true, ("health-address", ":9441")).ProbeAddress);
        Assert.Null(Parse(stays: true, ("health-address", "off")).ProbeAddress);
        Assert.Null(Parse(stays: true).ProbeAddress);
        Assert.Null(Parse(stays: false, ("health-address", ":9441")).ProbeAddress);
        Assert.Empty(_errors);
    }

    [Theory]
    [InlineData("ovs-db", "tcp:127.0.0.1:6640")]
    [InlineData("cluster-store", "kubernets:")]
    [InlineData("bridge-marker", "yes")]
    [InlineData("health-address", "9440")]
    public void An_invalid_value_of_an_option_that_it_uses_is_refused(string name, string value)
    {
        Parse(stays: true, (name, value));

        Assert.StartsWith($"--{name}: ", Assert.Single(_errors), StringComparison.Ordinal);
    }

    [Fact]
    public void Values_that_the_agent_would_detect_or_refuse_do_not_matter_in_other_options()
    {
        Parse(stays: true, ("cluster-cidr", "auto"), ("mtu", "large"));

        Assert.Empty(_errors);
    }

    private UninstallOptions Parse(bool stays, params (string Name, string Value)[] flags) =>
        UninstallOptions.Parse(new OptionValues(AgentTestOptions.Raw(flags), _errors), "Worker-1", stays);

    private RawOptions Read(params string[] arguments)
    {
        var parsed = NewRoot().Parse(arguments);
        Assert.Empty(parsed.Errors);
        return RawOptions.Read(parsed, _errors, refusesUnknown: false);
    }

    private static RootCommand NewRoot()
    {
        var root = new RootCommand { UninstallCommand.Create(TimeProvider.System) };
        foreach (var spec in NodeOptionSpecs.All)
            root.Add(new Option<string?>(spec.Flag));
        return root;
    }
}
