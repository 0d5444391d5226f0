using System.Text.Json;
using System.Text.Json.Nodes;

namespace Fabric.Cli.Tests;

public sealed class ClusterCollectorTests
{
    [Theory]
    [InlineData("etcd://10.0.0.1:2379?user=fabric:{0}")]
    [InlineData("etcd://[fd00::1]:2379?cacert=/ca.crt&user=fabric:{0}&cert=/c.crt")]
    [InlineData("--cluster-store=etcd://etcd?user=fabric%3A{0}")]
    [InlineData("cluster-store: etcd://etcd?user=fabric:{0}\nmtu: 1400")]
    [InlineData("etcd://etcd?user=fabric&password={0}")]
    [InlineData("etcd://fabric:{0}@etcd")]
    public void The_etcd_password_is_masked_in_collected_objects(string setting)
    {
        var collected = ClusterCollector.WithoutSecrets(ObjectsWith("s3\"c re\\t"));

        Assert.Equal(ObjectsWith("***"), JsonNode.Parse(collected)!.ToJsonString());

        string ObjectsWith(string password)
        {
            var text = string.Format(null, setting, password);
            return JsonSerializer.Serialize(new { items = new[] { new { metadata = new { }, data = new { text }, args = new[] { text } } } });
        }
    }
}
