namespace Fabric.EndToEnd;

/// <summary>Changes of policies, and after each one who reaches whom.</summary>
public sealed record PolicyScenario(string Name, params PolicyStep[] Steps);

/// <param name="Expected">As <see cref="Reach"/> reads it.</param>
public sealed record PolicyStep(Func<PolicyMatrixLab, Task> Change, string Expected);

/// <summary>The words in which the scenarios are written.</summary>
public static class PolicyWords
{
    /// <summary>A NetworkPolicy of the namespace x, its spec in YAML.</summary>
    public static PolicyStep Rules(string spec, string expected) => Then(Apply(Manifest("x", "it", spec)), expected);

    /// <summary>Several NetworkPolicies, each as namespace and spec.</summary>
    public static PolicyStep Policies(string expected, params (string Namespace, string Spec)[] policies) =>
        Then(Apply(string.Join("---\n", policies.Select((p, i) => Manifest(p.Namespace, $"it-{i}", p.Spec)))), expected);

    /// <summary>ClusterNetworkPolicies, each as its spec.</summary>
    public static PolicyStep ClusterRules(string expected, params string[] specs) => Then(Apply(string.Join("---\n", specs.Select((spec, i) =>
        $"apiVersion: policy.networking.k8s.io/v1beta1\nkind: ClusterNetworkPolicy\nmetadata: {{ name: it-{i} }}\nspec: {spec}\n"))), expected);

    public static PolicyStep Then(Func<PolicyMatrixLab, Task> change, string expected) => new(change, expected);

    public static Func<PolicyMatrixLab, Task> Apply(string manifest) => lab =>
    {
        lab.Apply(manifest);
        return Task.CompletedTask;
    };

    public static string Manifest(string ns, string name, string spec) =>
        $"apiVersion: networking.k8s.io/v1\nkind: NetworkPolicy\nmetadata: {{ name: {name}, namespace: {ns} }}\nspec: {spec}\n";
}
