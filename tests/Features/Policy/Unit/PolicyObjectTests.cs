using System.Text.Json;
using Fabric.Kubernetes;

namespace Fabric.Policy.Tests;

/// <summary>The objects as the API server sends them.</summary>
[Trait("Feature", "policies")]
public sealed class PolicyObjectTests
{
    [Fact]
    public void A_network_policy_is_read_from_the_apis_json()
    {
        var policy = PolicyReader.Read(Read(NetworkPolicyObject.Resource, """
            {
              "apiVersion": "networking.k8s.io/v1", "kind": "NetworkPolicy",
              "metadata": {"name": "db", "namespace": "shop", "creationTimestamp": "2026-01-02T03:04:05Z", "managedFields": [{"manager": "kubectl"}]},
              "spec": {"podSelector": {"matchLabels": {"app": "db"}}, "ingress": [{"ports": [{"protocol": "TCP", "port": 5432}]}], "policyTypes": ["Ingress"]}
            }
            """));
        Assert.Equal("NetworkPolicy shop/db", policy.Ref.ToString());
        Assert.Equal("pods app=db in namespace shop", policy.Subject!.ToString());
        Assert.Equal("tcp/5432", Assert.Single(Assert.Single(policy.Rules).Ports!.Numbers).ToString());
    }

    [Fact]
    public void A_cluster_network_policy_is_read_from_the_apis_json()
    {
        var policy = PolicyReader.Read(Read(ClusterNetworkPolicyObject.Resource, """
            {
              "metadata": {"name": "base"},
              "spec": {"tier": "Baseline", "priority": 10, "subject": {"namespaces": {}}, "ingress": [{"name": "all", "action": "Deny", "from": [{"namespaces": {}}]}]},
              "status": {"conditions": []}
            }
            """));
        Assert.Equal("ClusterNetworkPolicy base", policy.Ref.ToString());
        Assert.Empty(policy.Problems);
        Assert.Equal("ingress[0]", Assert.Single(policy.Rules).Part);
    }

    [Fact]
    public void A_multi_network_policy_is_read_from_the_apis_json()
    {
        var policy = PolicyReader.Read(Read(MultiNetworkPolicyObject.Resource, """
            {"metadata": {"name": "m", "namespace": "shop", "annotations": {"k8s.v1.cni.cncf.io/policy-for": "lan, other/wan"}}, "spec": {"podSelector": {}}}
            """));
        Assert.Equal("MultiNetworkPolicy shop/m", policy.Ref.ToString());
        Assert.Equal(["other/wan", "shop/lan"], policy.Attachments!.Value.AsEnumerable());
    }

    [Fact]
    public void Kinds_are_where_the_api_has_them()
    {
        Assert.Equal("/apis/networking.k8s.io/v1/namespaces/shop/networkpolicies/db", NetworkPolicyObject.Resource.Path("shop", "db"));
        Assert.Equal("/apis/policy.networking.k8s.io/v1beta1/clusternetworkpolicies", ClusterNetworkPolicyObject.Resource.Path(null));
        Assert.Equal("/apis/k8s.cni.cncf.io/v1beta1/multi-networkpolicies", MultiNetworkPolicyObject.Resource.Path(null));
        Assert.Equal("/api/v1/namespaces/shop", NamespaceObject.Resource.Path(null, "shop"));
        var shop = Read(NamespaceObject.Resource, """{"metadata": {"name": "shop", "labels": {"team": "a"}}, "spec": {"finalizers": ["kubernetes"]}}""");
        Assert.Equal("a", shop.Metadata.Labels!["team"]);
    }

    private static T Read<T>(ResourceKind<T> kind, string json)
        where T : class, IApiObject => JsonSerializer.Deserialize(json, kind.Json)!;
}
