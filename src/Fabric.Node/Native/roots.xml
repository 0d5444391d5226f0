<!-- Types that only reflection reaches. The compiler would leave them out. -->
<linker>
  <!-- Akka creates its own parts, and our plugins, serializers and loggers, from type names in its configuration. -->
  <assembly fullname="Akka" />
  <assembly fullname="Akka.Cluster" />
  <assembly fullname="Akka.Cluster.Tools" />
  <assembly fullname="Akka.Coordination" />
  <assembly fullname="Akka.DependencyInjection" />
  <assembly fullname="Akka.Hosting" />
  <assembly fullname="Akka.Persistence" />
  <assembly fullname="Akka.Remote" />
  <assembly fullname="Akka.Streams">
    <type fullname="Akka.Streams.Serialization.StreamRefSerializer" />
    <type fullname="Akka.Streams.Implementation.StreamRef.IStreamRefsProtocol" />
    <type fullname="Akka.Streams.Implementation.StreamRef.SinkRefImpl" />
    <type fullname="Akka.Streams.Implementation.StreamRef.SourceRefImpl" />
  </assembly>
  <assembly fullname="Fabric.Actors" />
  <assembly fullname="Fabric.Remoting" />
  <!-- Akka looks for an App.config, also when it is given a configuration. -->
  <assembly fullname="System.Configuration.ConfigurationManager" />
  <assembly fullname="Google.Protobuf">
    <type fullname="Google.Protobuf.IMessage" />
  </assembly>

  <!-- A kubeconfig, and the answer of its credential plugin. -->
  <assembly fullname="KubernetesClient">
    <type fullname="k8s.KubeConfigModels.*" />
  </assembly>
</linker>
