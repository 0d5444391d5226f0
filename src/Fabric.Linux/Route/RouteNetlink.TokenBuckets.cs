using Fabric.Linux.Netlink;

namespace Fabric.Linux.Route;

public sealed partial class RouteNetlink
{
    /// <summary>Sets a device's egress rate limit. It replaces any other root qdisc.</summary>
    public void LimitRate(int linkIndex, TokenBucket bucket) => Request(
        TokenBucketMessage.New, NetlinkBatch.Create | NetlinkBatch.Replace, $"set the rate limit of link {linkIndex}",
        writer => TokenBucketMessage.Write(writer, linkIndex, bucket));

    /// <summary>Returns the devices whose rate limit is missing or differs.</summary>
    public IReadOnlyList<int> FindWrongRateLimits(IReadOnlyDictionary<int, TokenBucket> wanted)
    {
        var actual = _socket
            .List("list queueing disciplines", TokenBucketMessage.Get, TokenBucketMessage.WriteList, static body => TokenBucketMessage.Parse(body))
            .ToDictionary(d => d.LinkIndex);
        return [.. wanted.Where(w => !actual.TryGetValue(w.Key, out var qdisc) || !qdisc.Matches(w.Value)).Select(w => w.Key)];
    }
}
