<!-- Types that only reflection reaches. The compiler would leave them out. -->
<linker>
  <!-- Akka creates its own parts, and our plugins, serializers and loggers, from type names in its configuration. -->
  <assembly fullname="Akka" />
  <assembly fullname="Akka.Cluster" />
  <assembly fullname="Akka.Cluster.Tools" />
  <assembly fullname="Akka.Persistence" />
  <assembly fullname="Akka.Remote" />
  <assembly fullname="Fabric.Actors" />
  <assembly fullname="Fabric.Remoting" />
  <assembly fullname="Google.Protobuf">
    <type fullname="Google.Protobuf.IMessage" />
  </assembly>

  <!-- A kubeconfig, and the answer of its credential plugin. -->
  <assembly fullname="KubernetesClient">
    <type fullname="k8s.KubeConfigModels.*" />
  </assembly>
</linker>
