namespace Fabric.Kernel;

/// <summary>What serves a node's Services.</summary>
public enum ServiceProxy
{
    Fabric,
    KubeProxy,
}
