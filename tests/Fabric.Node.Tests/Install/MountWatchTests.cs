using Fabric.Node.Agent;

namespace Fabric.Node.Tests.Install;

/// <summary>OvsInPodTests and UserClusterTests replace real directories under a kubelet.</summary>
public sealed class MountWatchTests
{
    private const string Root = "1 0 0:9 / / rw - overlay overlay rw\n", Ovs = "0:25 /openvswitch /run/openvswitch";

    private const string Socket = "/run/openvswitch/db.sock";

    [Theory]
    [InlineData(Ovs, "0:25 /openvswitch//deleted /run/openvswitch", Socket)]
    [InlineData(Ovs, "0:25 /openvswitch.old /run/openvswitch", Socket)]
    [InlineData(Ovs, $"{Ovs}|0:77 / /run/openvswitch", Socket)]
    [InlineData($"0:25 /openvswitch/db.sock {Socket}", $"0:25 /openvswitch/db.sock//deleted {Socket}", Socket)]
    // Before the agent's first look.
    [InlineData("0:25 /openvswitch//deleted /run/openvswitch", "0:25 /openvswitch//deleted /run/openvswitch", Socket)]
    [InlineData(Ovs, $"{Ovs}|0:4 net:[4026532600] /run/netns/cni-1", null)]
    [InlineData(Ovs, $"{Ovs}|8:1 /pods/1/config//deleted /etc/ssl/certs/own.crt", null)]
    // ip netns add mounts the directory on itself.
    [InlineData("0:25 /netns /run/netns", "0:25 /netns /run/netns|0:25 /netns /run/netns", null)]
    public void Only_a_change_of_what_is_mounted_at_a_watched_path_counts(string before, string now, string? replaced) =>
        Assert.Equal(replaced, MountWatch.FindReplaced([Socket, "/run/netns"], MountInfo(before), MountInfo(now)));

    private static string MountInfo(string mounts) => Root + string.Concat(mounts.Split('|').Select(mount => $"7 1 {mount} rw - tmpfs tmpfs rw\n"));
}
