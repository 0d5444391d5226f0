using Fabric.Agent.CniSpec;
using Fabric.Messages;

namespace Fabric.Simulation;

/// <summary>ADD with pods whose annotations ask for something, by the production node.</summary>
public sealed class PodAnnotationTests
{
    [Fact]
    public void The_pod_gets_what_its_annotations_ask_for_and_a_repetition_finds_it() => Run(async node =>
    {
        node.Annotations.Answer = new PodAnnotations("10.244.3.77", "02:00:00:00:00:07", null);
        Assert.Equal("10.244.3.77 02:00:00:00:00:07", await node.AddAsync());
        Assert.Equal("10.244.3.77 02:00:00:00:00:07", await node.AddAsync());
        node.Annotations.Answer = new PodAnnotations("10.244.3.78", null, null);
        Assert.Equal("105", await node.AddAsync());
    });

    [Fact]
    public void A_repetition_while_nobody_can_be_asked_finds_it_too() => Run(async node =>
    {
        node.Annotations.Answer = new PodAnnotations(null, "02:00:00:00:00:07", null);
        var first = await node.AddAsync();
        node.Annotations.Answer = PodAnnotations.Unread;
        Assert.Equal(first, await node.AddAsync());
        Assert.Empty(node.Annotations.Unread);
        Assert.Equal("105", await node.AddAsync(more: ""","mtu":1300"""));
    });

    [Fact]
    public void A_pod_that_nobody_can_be_asked_about_is_attached_and_remembered() => Run(async node =>
    {
        node.Annotations.Answer = PodAnnotations.Unread;
        Assert.Matches(@"^10\.244\.3\.\d+ ", await node.AddAsync());
        Assert.Equal("demo/a", Assert.Single(node.Annotations.Unread).ToString());
    });

    [Fact]
    public void What_is_wrong_is_refused_by_its_name_and_nothing_is_left() => Run(async node =>
    {
        node.Annotations.Answer = new PodAnnotations("10.244.3.77,fd00::7", null, null);
        Assert.Equal("7", await node.AddAsync());
        Assert.Contains("annotation fabric.cni.dev/addresses of pod demo/a", node.Message);
        Assert.Contains("no IPv6 addresses", node.Message);
        node.Annotations.Answer = new PodAnnotations("10.9.9.9", null, null);
        Assert.Equal("109", await node.AddAsync());
        Assert.Contains("10.9.9.9", node.Message);
        node.Annotations.Answer = PodAnnotations.None;
        Assert.Matches(@"^10\.244\.3\.\d+ ", await node.AddAsync());
    });

    [Fact]
    public void Only_eth0_of_a_pod_is_asked_for() => Run(async node =>
    {
        node.Annotations.Answer = new PodAnnotations(null, "x", null);
        Assert.Matches(@"^10\.244\.3\.\d+ ", await node.AddAsync(ifName: "net1"));
        Assert.Matches(@"^10\.244\.3\.\d+ ", await node.AddAsync(args: "", container: "c2"));
        Assert.Equal("7", await node.AddAsync());
    });

    private static void Run(Func<AnnotatedNode, Task> test) => Seeds.Run(nameof(PodAnnotationTests), 5, run =>
    {
        var machine = new SimulatedMachine(run, new MachineSpec { PodCidrs = [Cidr.Parse("10.244.3.0/24")] });
        var node = new AnnotatedNode(run, machine);
        var ended = run.Loop.Run(async () =>
        {
            await node.StartAsync();
            await test(node);
        });
        run.Check(run.Loop.RunUntil(() => ended.IsCompleted, TimeSpan.FromMinutes(5)), "the test ends");
    });
}
